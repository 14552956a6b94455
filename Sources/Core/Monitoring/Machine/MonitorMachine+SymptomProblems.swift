// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// Opens and closes the problems of the symptoms that are marked as faults, one for each subject.
extension MonitorMachine {
    /// Applies one monitor's result; an unknown symptom changes nothing.
    mutating func observeSymptoms(in facts: [String: Fact], of node: NodeName) {
        for symptom in self.inventory[node]?.symptoms ?? [] where self.settings.isFault(symptom.name) {
            let findings: [(key: Problem.Key, summary: String, isShared: Bool)]
            switch facts[symptom.factName] {
            case .bool(false), .string(""): findings = []
            case .bool(true), .string: findings = self.findings(of: symptom, in: facts, on: node)
            default: continue
            }
            self.withdraw(node, from: symptom.name, except: Set(findings.map(\.key)))
            // A node that is not up has a problem of its own, of which its symptoms are a part.
            for (key, summary, isShared) in findings
            where isShared || self.problems.open[key] != nil || self.health(of: node) ?? .up == .up {
                self.problems.observeOutage(key, .warning, summary, since: self.now)
                var finding =
                    self.problems.open[key]?.finding ?? Problem.Finding(symptom: symptom.name, isShared: isShared)
                finding.reporters += finding.reporters.contains(node) ? [] : [node]
                (finding.clearedAt, finding.isStale) = (nil, false)
                self.problems.sharedSymptoms.formUnion(isShared ? [key] : [])
                self.problems.open[key]?.finding = finding
                self.problems.open[key]?.nodes = isShared ? [] : [node]
            }
        }
    }

    private func findings(
        of symptom: Symptom,
        in facts: [String: Fact],
        on node: NodeName
    ) -> [(key: Problem.Key, summary: String, isShared: Bool)] {
        let name = symptom.name
        if case .strings(let subjects)? = facts[symptom.subjectsFactName] {
            // Equal disks or files on two nodes are one subject, which lasts until neither reports it.
            return subjects.map { (Problem.Key(.symptom, "\(name) of \($0)"), "\($0.printable) has \(name)", true) }
        }
        let text: String? =
            if case .string(let text)? = facts[symptom.factName] { String(text.prefix(200)).printable } else { nil }
        guard !self.settings.lostService.contains(name) else {
            return [(Problem.Key(.symptom, name), "clients are refused (\(text ?? name))", true)]
        }
        // A text that begins with the node's name is a sentence of its own.
        let sentence = text.flatMap { $0.hasPrefix("\(node) ") ? $0 : nil }
        return [
            (Self.key(of: name, on: node), sentence ?? "\(node) has \(name)\(text.map { " (\($0))" } ?? "")", false)
        ]
    }

    /// Records that a node no longer reports a symptom; it also speaks for the nodes that have failed since they did.
    private mutating func withdraw(_ node: NodeName, from symptom: String, except kept: Set<Problem.Key>) {
        for key in self.problems.sharedSymptoms.union([Self.key(of: symptom, on: node)]) where !kept.contains(key) {
            guard var finding = self.problems.open[key]?.finding, finding.symptom == symptom,
                finding.isShared || finding.reporters.contains(node)
            else {
                continue
            }
            finding.reporters.removeAll { $0 == node || self.health(of: $0) ?? .up != .up }
            finding.clearedAt = finding.reporters.isEmpty ? finding.clearedAt ?? self.now : nil
            self.problems.open[key]?.finding = finding
        }
    }

    /// Closes the problems of the symptoms that have stayed away, so that one good result does not restart a deadline.
    mutating func closeClearedSymptoms() {
        for key in self.problems.keys(of: .symptom) {
            if let cleared = self.problems.open[key]?.finding?.clearedAt, cleared + self.problems.settleTime <= self.now
            {
                self.closeNodeProblem(key, "\(key.subject.printable) has cleared")
            }
        }
    }

    mutating func closeProblemsOfRemovedSymptoms() {
        for key in self.problems.keys(of: .symptom) {
            guard let finding = self.problems.open[key]?.finding, finding.clearedAt == nil else {
                continue
            }
            let reporters = finding.reporters.filter { node in
                self.inventory[node]?.symptoms.contains { $0.name == finding.symptom } ?? false
            }
            self.problems.open[key]?.finding?.reporters = reporters
            if reporters.isEmpty || !self.settings.isFault(finding.symptom) {
                self.problems.resolve(key, "\(key.subject.printable) is no longer monitored", isRecovery: false)
            }
        }
    }

    private static func key(of symptom: String, on node: NodeName) -> Problem.Key {
        Problem.Key(.symptom, "\(symptom) on \(node)")
    }

    /// Returns the open problems of the symptoms that are about this node alone.
    func symptomProblems(of node: NodeName) -> [Problem] {
        self.inventory[node]?.symptoms.compactMap { self.problems.open[Self.key(of: $0.name, on: node)] } ?? []
    }

    /// Returns the open problems of the symptoms for which a condition may have fired.
    func symptomProblems(behind firing: WatchedRunbook.Firing) -> [Problem] {
        let keys = firing.node == nil ? self.problems.keys[.symptom] ?? [] : self.problems.sharedSymptoms
        let all =
            (firing.node.map(self.symptomProblems) ?? [])
            + keys.sorted { $0.subject < $1.subject }.compactMap { self.problems.open[$0] }
        return all.filter { problem in
            guard let finding = problem.finding, firing.trigger.reads(symptom: finding.symptom) else {
                return false
            }
            return firing.node.map(finding.reporters.contains) ?? !finding.reporters.isEmpty
        }
    }
}
