// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunVocabulary

/// A run that can be inspected and sent events, whether an engine drives it or it is only in the store.
package protocol ReachableRun: Sendable {
    var id: RunID { get }
    /// Returns the machine after the last event.
    func machine() async throws -> RunMachine
    /// Persists an event and applies it to the run.
    ///
    /// Returns whether the run accepted it.
    func submit(_ event: @escaping @Sendable (Instant) -> RunEvent) async throws -> Bool
    /// Returns whether the run comes from a backup, and no operator has continued or cancelled it since.
    func awaitsResume() async throws -> Bool
    /// Takes the run's locks before its start is approved, or returns the reason that it cannot start yet.
    func prepareToBegin() async throws -> String?
}

extension ReachableRun {
    /// Without an engine nothing starts, and the next engine takes the locks.
    package func prepareToBegin() async throws -> String? { nil }
}
