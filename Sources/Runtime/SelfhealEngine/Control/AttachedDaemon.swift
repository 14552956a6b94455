// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
package import RunPlan
package import RunVocabulary

/// What an engine that watches is asked and told.
package struct AttachedDaemon: Sendable {
    /// Says why runbooks did or did not start; nothing for a runbook that is not watched.
    let explain: @Sendable (_ runbook: String?) async -> String?
    /// Says why a run must not begin although people agree, if it must not.
    let admit: @Sendable (RunID) async -> String?
    /// Says why our own connection is suspect, if it is.
    let blindness: @Sendable () async -> String?
    /// Hears of a freeze, or of its end, once that is durable.
    let changed: @Sendable (Freeze?, PersonName) -> Void
    /// Hears that a run which has ended has nothing in doubt any more.
    let settled: @Sendable (RunID) -> Void
    /// Whether this very plan is one that may start by itself.
    let watches: @Sendable (Plan) -> Bool
    let nextRun: @Sendable () -> RunID
    /// Takes a run that a person asked for; says whether it will see to it.
    let carryOut: @Sendable (ManualRun) -> Bool

    package init(
        explain: @escaping @Sendable (_ runbook: String?) async -> String?,
        admit: @escaping @Sendable (RunID) async -> String?,
        blindness: @escaping @Sendable () async -> String?,
        changed: @escaping @Sendable (Freeze?, PersonName) -> Void,
        settled: @escaping @Sendable (RunID) -> Void,
        watches: @escaping @Sendable (Plan) -> Bool,
        nextRun: @escaping @Sendable () -> RunID,
        carryOut: @escaping @Sendable (ManualRun) -> Bool
    ) {
        self.explain = explain
        self.admit = admit
        self.blindness = blindness
        self.changed = changed
        self.settled = settled
        self.watches = watches
        self.nextRun = nextRun
        self.carryOut = carryOut
    }
}
