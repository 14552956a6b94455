// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookSource
import RunbookYAML

/// Rejects impossible clusters, whose simulation would be misleading.
extension ScenarioReader {
    /// Validates the scenario as a whole, after all of it has been read.
    func checkCluster(_ scenario: Scenario, _ root: YAMLNode) {
        self.checkMembers(scenario.cluster, root["cluster"])
        self.checkTimeline(scenario, root["timeline"])
        if scenario.cluster.attributes.values.contains(where: { $0.cluster != nil }),
            let problem = scenario.cluster.inventory.clusterModelProblem, let pair = root.pair("cluster")
        {
            let help = "list the voters of one cluster only, and give each cluster's brokers their own datacenter"
            self.mistakes.report(.scenarioContradiction(problem, at: pair.key.span, help: help))
        }
        if case .at = scenario.start, scenario.watch?.repairsUnattended != true, let watch = root.pair("watch") {
            self.mistakes.report(.scenarioIdleWatch(at: watch.key.span))
        }
    }

    private func checkMembers(_ cluster: Scenario.Cluster, _ node: YAMLNode?) {
        guard let members = node?.pair("zookeeper"), let pairs = members.value.mapping else {
            return
        }
        if !cluster.members.isEmpty, cluster.members.allSatisfy({ !$0.isVoter }) {
            self.mistakes.report(
                .scenarioContradiction(
                    "every ZooKeeper member is an observer, so there are no voters",
                    at: members.key.span,
                    help: "remove 'observer: true' from at least three members"
                )
            )
        }
        for (member, pair) in zip(cluster.members, pairs) where !member.holding.hasRecords {
            for key in ["zxid", "epoch"] {
                if let said = pair.value.pair(key) {
                    self.mistakes.report(
                        .scenarioContradiction(
                            "'\(member.name)' has lost its data, so it cannot have '\(key)'",
                            at: said.key.span,
                            help: "remove '\(key)', or write data: stale"
                        )
                    )
                }
            }
        }
    }

    private func checkTimeline(_ scenario: Scenario, _ node: YAMLNode?) {
        var before: [Scenario.Fault] = []
        for element in node?.sequence ?? [] {
            let moment = element["at"]?.scalar.flatMap { Milliseconds(text: $0.text) }
            let kind = Scenario.FaultKind.allCases.first { element.pair($0.rawValue) != nil }
            guard let moment, let kind, let value = element[kind.rawValue] else {
                continue
            }
            let names = (value.sequence ?? [value]).compactMap { $0.scalar.map { NodeName($0.text) } }
            let fault = Scenario.Fault(at: moment, kind, names)
            if fault.at > scenario.until {
                self.mistakes.report(.scenarioTooLate(fault.at, scenario.until, at: element.span))
            }
            for other in before where other.at == fault.at && other.kind.isUndone(by: fault.kind) {
                for name in fault.nodes where other.nodes.contains(name) {
                    self.mistakes.report(
                        .scenarioContradiction(
                            "'\(other.kind.rawValue)' and '\(fault.kind.rawValue)' both happen to '\(name)' "
                                + "at \(fault.at)",
                            at: element.span,
                            help: "give one of them another time, so that their order is defined"
                        )
                    )
                }
            }
            before.append(fault)
        }
    }
}

extension Scenario.FaultKind {
    /// Whether the two faults contradict each other if they happen at the same time.
    fileprivate func isUndone(by other: Self) -> Bool {
        switch (self, other) {
        case (.kill, .start), (.start, .kill), (.wipe, .start), (.start, .wipe), (.cut, .heal), (.heal, .cut),
            (.hang, .heal), (.heal, .hang), (.isolate, .heal), (.heal, .isolate):
            true
        default: false
        }
    }
}
