// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Opens and closes the outages of the symptoms that are marked as faults, one for each subject.
extension ProblemMachine {
    /// Applies a monitor's result for one fault; an unknown value neither opens nor closes anything.
    package mutating func observe(
        _ symptom: Symptom,
        in facts: [String: Fact],
        of node: NodeName,
        losesService: Bool,
        hasOutage: (NodeName) -> Bool
    ) {
        let findings: [(key: Problem.Key, summary: String, isShared: Bool)]
        switch facts[symptom.factName] {
        case .bool(false), .string(""): findings = []
        case .bool(true), .string:
            findings = self.findings(of: symptom, in: facts, on: node, losesService: losesService)
        default: return
        }
        // The node also speaks for those that have failed since they reported it.
        for key in self.sharedSymptoms.union([Problem.Key(symptom: symptom.name, on: node)]).subtracting(
            findings.map(\.key)
        ) {
            guard var finding = self.open[key]?.outage?.finding, finding.symptom == symptom.name,
                finding.clearedAt == nil
            else { continue }
            finding.reporters.removeAll { $0 == node || hasOutage($0) }
            finding.clearedAt = finding.reporters.isEmpty ? self.now : nil
            self.open[key]?.outage?.finding = finding
        }
        // The symptoms of a node that is down are a part of its own outage.
        for (key, summary, isShared) in findings where isShared || self.open[key] != nil || !hasOutage(node) {
            var finding = Outage.Finding(symptom: symptom.name, isShared: isShared, reporters: [node])
            if let known = self.open[key]?.outage?.finding {
                finding.reporters = known.reporters.contains(node) ? known.reporters : known.reporters + [node]
            }
            self.observeOutage(key, of: .symptom(finding), .warning, summary, since: self.now)
            self.open[key]?.outage?.finding = finding
            self.open[key]?.nodes = isShared ? [] : [node]
        }
    }

    private func findings(
        of symptom: Symptom,
        in facts: [String: Fact],
        on node: NodeName,
        losesService: Bool
    ) -> [(key: Problem.Key, summary: String, isShared: Bool)] {
        let name = symptom.name
        if case .strings(let subjects)? = facts[symptom.subjectsFactName] {
            // Equal disks or files on two nodes are one subject, which lasts until neither reports it.
            return subjects.map { (Problem.Key(.symptom, "\(name) of \($0)"), "\($0.printable) has \(name)", true) }
        }
        let text: String? =
            if case .string(let text)? = facts[symptom.factName] { String(text.plainLine.prefix(200)) } else { nil }
        guard !losesService else {
            return [(Problem.Key(.symptom, name), "clients are refused (\(text ?? name))", true)]
        }
        // A text that begins with the node's name is a sentence of its own.
        let sentence = text.flatMap { $0.hasPrefix("\(node) ") ? $0 : nil }
        return [
            (
                Problem.Key(symptom: name, on: node), sentence ?? "\(node) has \(name)\(text.map { " (\($0))" } ?? "")",
                false
            )
        ]
    }

    /// Closes the outages of the symptoms that have stayed away, so that one good result does not restart a deadline.
    package mutating func closeClearedSymptoms() {
        for key in self.keys(of: .symptom) {
            if let cleared = self.open[key]?.outage?.finding?.clearedAt, cleared + self.settings.settleTime <= self.now
            {
                self.observeRecovery(key, "\(key.subject.printable) has cleared")
            }
        }
    }

    mutating func closeSymptoms(removedFrom inventory: Inventory, faults: Set<String>) {
        for key in self.keys(of: .symptom) {
            guard let finding = self.open[key]?.outage?.finding, finding.clearedAt == nil else { continue }
            let reporters = finding.reporters.filter { node in
                inventory[node]?.symptoms.contains { $0.name == finding.symptom } == true
            }
            self.open[key]?.outage?.finding?.reporters = reporters
            if reporters.isEmpty || !faults.contains(finding.symptom) {
                self.resolve(key, "\(key.subject.printable) is no longer monitored", isRecovery: false)
            }
        }
    }

    /// Returns the outages of the symptoms that are about this node alone.
    func symptomOutages(of node: Node) -> [Problem] {
        node.symptoms.compactMap { self.open[Problem.Key(symptom: $0.name, on: node.name)] }
    }

    /// Returns the outages of the symptoms for which a condition may have fired, for one node or for all.
    package func symptomOutages(behind trigger: PlanTrigger, on node: Node?) -> [Problem] {
        guard let node else {
            return self.keys(of: .symptom).compactMap { self.open[$0] }.filter { problem in
                problem.outage?.finding.map { trigger.reads(symptom: $0.symptom) && !$0.reporters.isEmpty } == true
            }
        }
        let shared = self.sharedSymptoms.sorted { $0.subject < $1.subject }.compactMap { self.open[$0] }
        return (self.symptomOutages(of: node) + shared).filter { problem in
            problem.outage?.finding.map { trigger.reads(symptom: $0.symptom) && $0.reporters.contains(node.name) }
                == true
        }
    }
}
