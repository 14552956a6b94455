// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ProblemTracking
package import RunVocabulary

/// An open problem, as operators see it.
package struct ProblemStatus: Hashable, Sendable {
    package enum State: String, Hashable, Sendable, CaseIterable {
        /// It is too young to need a run or a notification, or the effect of a run is being checked.
        case pending = "pending"
        case running = "running"
        /// A run will start after another run or at a known time, or a maintenance window silences it.
        case delayed = "delayed"
        /// Nothing happens until an operator acts.
        case needsOperator = "needs_operator"
    }

    package let id: String
    package let key: Problem.Key
    package let incident: String
    package let severity: Severity
    /// The harm of its outages, or `nil` if it has none or they are excused.
    package let harm: Harm?
    /// Whether it is being escalated, if a policy covers it.
    package let isEscalated: Bool
    package let since: Instant
    package let summary: String
    package let nodes: [NodeName]
    package let state: State
    /// The work in progress, or the reason that there is none.
    package let detail: String
    /// The unfinished run that works on it, or else the latest one.
    package let run: RunID?

    /// Whether `selfheal close` accepts it.
    package let isClosable: Bool
    /// The id that its pages name, which may be that of another problem of its incident.
    let pageID: String?

    package func isNamed(_ name: String) -> Bool {
        self.id == name || self.pageID == name
    }
}
