// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import Monitoring
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import WatchSettings

/// KRaft controllers, scripts, node conditions and guard rails.
extension ScenarioReader {

    /// `controllers: 3` adds dedicated controllers.
    ///
    /// `controllers: combined` makes every broker a controller, too.
    func addControllers(_ node: YAMLNode, _ fields: ScenarioFields, to cluster: inout Scenario.Cluster) {
        if node.scalar?.text == "combined" {
            for index in cluster.brokers.indices {
                cluster.brokers[index].isController = true
            }
        } else if case .int = node.scalar?.resolved {
            let count = fields.int(of: node, "controllers") ?? 0
            cluster.hosts += (0..<count).map { index in
                var host = Scenario.Host(name: NodeName("controller\(index + 1)"), roles: [ControllerQuorum.role])
                host.service = RoleTraits.kraftController.service
                return host
            }
        } else {
            self.mistakes.report(.scenarioShape("'controllers'", needed: "a number, or 'combined'", found: node))
        }
    }

    /// Reports the targets that a fault does not apply to.
    func check(_ kind: Scenario.FaultKind, on targets: [NodeName], in cluster: Scenario.Cluster, at span: SourceSpan) {
        let (fitting, needed): ([NodeName], String)
        switch kind {
        case .isolate:
            let dedicated = cluster.hosts.filter { $0.roles.contains(ControllerQuorum.role) }
            fitting = cluster.brokers.filter(\.isController).map(\.name) + dedicated.map(\.name)
            needed = "KRaft controller"
        case .fillDisk, .failDirectory: (fitting, needed) = (cluster.brokers.map(\.name), "broker")
        case .kill, .wipe, .cut, .hang, .heal, .start: return
        }
        for target in targets where !fitting.contains(target) {
            let what = "'\(kind.rawValue)' names '\(target)', which is not a \(needed)"
            self.mistakes.report(.scenarioContradiction(what, at: span, help: "name a \(needed) of the cluster"))
        }
    }

    func script(_ pair: YAMLPair, _ fields: ScenarioFields) -> Scenario.Script? {
        self.word(pair.value, for: pair.key.text, fields).map {
            Scenario.Script(step: Spanned(pair.key.text, at: pair.key.span), effect: $0)
        }
    }

    /// `while: disk_full`, or a list of conditions that must all hold.
    func conditions(_ fields: ScenarioFields) -> [Scenario.NodeCondition] {
        let nodes = fields.take("while").map { $0.sequence ?? [$0] } ?? []
        return nodes.compactMap { self.word($0, for: "while", fields) }
    }

    func word<Word: RawRepresentable<String> & CaseIterable>(
        _ node: YAMLNode,
        for key: String,
        _ fields: ScenarioFields
    ) -> Word? {
        guard let text = fields.text(of: node, key) else {
            return nil
        }
        let word = Word(rawValue: text)
        if word == nil {
            let known = Word.allCases.map(\.rawValue)
            self.mistakes.report(.scenarioUnknownWord(text, for: key, at: node.span, known: known))
        }
        return word
    }

    func guardRails(_ node: YAMLNode) -> Scenario.GuardRailSettings {
        var settings = Scenario.GuardRailSettings()
        guard let fields = ScenarioFields(node, what: "'guard_rails'", keys: .guardRails, self.mistakes) else {
            return settings
        }
        settings.limits.perRun = fields.int("per_run").map { Int($0) }
        settings.limits.perDomain = fields.int("per_failure_domain").map { Int($0) }
        settings.freezeAt = fields.duration("freeze_at")
        fields.finish()
        return settings
    }
}
