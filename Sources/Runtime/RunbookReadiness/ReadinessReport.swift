// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
package import RunVocabulary

/// The verdicts on the needs of runbooks.
package struct ReadinessReport: Sendable {
    /// The most flaws that a warning lists.
    private static let warningLimit = 10
    private static let lateRemedy = "raise --timeout; Kafka's tools need over a minute to report a wrong address"

    private let needs: RunbookNeeds
    private var verdicts: [Need: Verdict] = [:]
    private var products: Set<String> = []

    init(needs: RunbookNeeds) {
        self.needs = needs
    }

    mutating func add(_ trial: NodeTrial) {
        self.verdicts.merge(trial.verdicts) { $1 }
        self.products.formUnion(trial.product.map { [$0] } ?? [])
    }

    /// Whether a check was prevented, for example by a host that is down.
    package var isIncomplete: Bool { self.verdicts.values.contains(where: \.isUntried) }

    /// Takes over the earlier failures that could not be tried again, so that an outage does not look like a fix.
    package mutating func keepFailures(of earlier: Self) {
        for (need, verdict) in earlier.verdicts where verdict.isFailure && self.verdicts[need]?.isUntried == true {
            self.verdicts[need] = verdict
        }
    }

    package func hasFailure(ofUser user: String?, on node: NodeName) -> Bool {
        self.verdicts[Need(node: node, kind: .user, user: user)]?.isFailure == true
    }

    /// The nodes whose directories could not be read, or not be tried.
    package var nodesWithoutStorage: Set<NodeName> {
        Set(
            self.verdicts.compactMap { need, verdict in
                if case .directories(_, _, .read) = need.kind, verdict.isFailure || verdict.isUntried {
                    need.node
                } else {
                    nil
                }
            }
        )
    }

    package var facts: ReadinessFacts {
        let runbooks = self.needs.runbooks.values.reduce(into: Set<String>()) { $0.formUnion($1) }
        return ReadinessFacts(runbooks: runbooks.sorted(), products: self.products.sorted(), findings: self.findings)
    }

    /// The notification about the runbooks that could not work, or `nil` if there are none.
    ///
    /// Its text stays the same while the flaws do.
    package var warning: String? {
        let failures = Finding.merging(self.findings.filter { $0.grade == .wrong })
        guard !failures.isEmpty else {
            return nil
        }
        let runbooks = Set(failures.flatMap(\.runbooks)).sorted()
        let sentences = failures.prefix(Self.warningLimit).map { "On \($0.subject): \($0.topic ?? $0.detail)." }
        let head =
            "\(runbooks.count.counted("runbook")) could fail in an incident: \(runbooks.joined(separator: ", "))."
        return ([head] + sentences + ["For all causes and their fixes: selfheal doctor"]).joined(separator: " ")
    }

    /// One finding for each flaw of a node, and for each reason that checks were prevented there.
    private var findings: [Finding] {
        var findings: [Finding] = []
        var causes: [[String]] = []
        var places: [[String]: Int] = [:]
        for (need, verdict) in self.verdicts.sorted(by: {
            ($0.key.kind, $0.key.node, $0.key.user ?? "") < ($1.key.kind, $1.key.node, $1.key.user ?? "")
        }) {
            let flaw: Verdict.Flaw
            switch verdict {
            case .passed: continue
            case .flawed(let found): flaw = found
            case .untried(let reason):
                flaw = .init(
                    grade: .unknown,
                    summary: "not checked, because \(reason)",
                    cause: need.title,
                    remedy: reason == NodeTrial.lateReason ? Self.lateRemedy : nil
                )
            }
            let index = places[[need.node.text, flaw.summary]] ?? findings.count
            if index == findings.count {
                var finding = Finding(need.node.text, flaw.grade, flaw.summary.printable, remedy: flaw.remedy)
                (finding.topic, finding.sudoers) = (verdict.isUntried ? nil : finding.detail, flaw.sudoers)
                finding.command = flaw.command
                places[[need.node.text, flaw.summary]] = index
                findings.append(finding)
                causes.append([])
            }
            if !flaw.cause.isEmpty, !causes[index].contains(flaw.cause) {
                findings[index].detail += (causes[index].isEmpty ? ": " : ", ") + flaw.cause
                causes[index].append(flaw.cause)
            }
            findings[index].runbooks.formUnion(self.needs.runbooks[need] ?? [])
        }
        return findings
    }
}
