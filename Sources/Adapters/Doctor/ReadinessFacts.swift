// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The result of trying what the configured runbooks need on their nodes.
package struct ReadinessFacts: Hashable, Sendable {
    /// The runbooks that need anything.
    package let runbooks: [String]
    /// The distributions and versions of the brokers.
    package let products: [String]
    package let findings: [Finding]

    package init(runbooks: [String] = [], products: [String] = [], findings: [Finding] = []) {
        self.runbooks = runbooks
        self.products = products
        self.findings = findings
    }

    package func grade(of runbook: String) -> Grade {
        self.findings.filter { $0.runbooks.contains(runbook) }.map(\.grade).max() ?? .fine
    }

    /// The number of runbooks with each result.
    package var summary: String {
        let grades = self.runbooks.map(self.grade)
        let counts = [
            (grades.count { $0 < .unknown }, "passed"), (grades.count { $0 == .wrong }, "FAILED"),
            (grades.count { $0 == .unknown }, "not fully checked"),
        ]
        return "tried on the nodes: " + counts.filter { $0.0 > 0 }.map { "\($0) \($1)" }.joined(separator: ", ")
    }
}
