// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The notifications and changes of problems that one event caused, which must be stored in one transaction.
package struct ProblemUpdate: Hashable, Sendable {
    package struct Resolution: Hashable, Sendable {
        package let incident: String
        package let text: String
    }

    /// The problems to store, or `nil` to keep the stored ones.
    package var snapshot: ProblemSnapshot?
    package var notices: [IncidentNotice] = []
    /// The notices over the rate limit; a summary lists the critical ones.
    package var suppressed: [IncidentNotice] = []
    /// The incidents whose last problem has closed.
    package var resolutions: [Resolution] = []
    /// The failed runs whose escalations end.
    package var endedEscalations: [RunID] = []
    /// The incidents whose own escalations end.
    package var calmedIncidents: [String] = []
    package var closed: [ClosedProblem] = []

    var isEmpty: Bool {
        self.snapshot == nil && self.notices.isEmpty && self.suppressed.isEmpty && self.resolutions.isEmpty
            && self.endedEscalations.isEmpty && self.calmedIncidents.isEmpty && self.closed.isEmpty
    }
}
