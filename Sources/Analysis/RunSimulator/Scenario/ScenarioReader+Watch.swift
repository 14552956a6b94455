// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `watch:`, which uses the configuration's keys.
extension ScenarioReader {

    func watch(_ node: YAMLNode) -> Scenario.Watch? {
        var watch = Scenario.Watch()
        guard let fields = ScenarioFields(node, what: "'watch'", keys: .simulatedWatch, self.mistakes) else {
            return nil
        }
        watch.cooldown = fields.limitedDuration("cooldown") ?? watch.cooldown
        watch.concurrentRuns = fields.int("concurrent_runs").map { Int($0) } ?? watch.concurrentRuns
        watch.panicThreshold = fields.int("panic_threshold").map { Int($0) } ?? watch.panicThreshold
        watch.asksIfSeveralDown = fields.bool("ask_if_several_down") ?? watch.asksIfSeveralDown
        watch.repairsUnattended = fields.bool("unattended_repairs") ?? false
        watch.afterwards = fields.limitedDuration("afterwards") ?? watch.afterwards
        if let ask = fields.take("ask") {
            self.ask(ask, &watch)
        }
        watch.alerts = fields.elements("alerts").compactMap(self.sentAlert)
        watch.load = fields.take("load").flatMap(self.load)
        fields.finish()
        return watch
    }

    private func load(_ node: YAMLNode) -> Scenario.Load? {
        guard let fields = ScenarioFields(node, what: "'load'", keys: .simulatedLoad, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        let limit = fields.require("above", because: "write above: 80").flatMap { fields.int(of: $0, "above") }
        let levels = fields.elements("readings").compactMap(self.loadLevel).sorted { $0.since < $1.since }
        return limit.map { Scenario.Load(limit: Int($0), levels: levels) }
    }

    private func loadLevel(_ node: YAMLNode) -> Scenario.Load.Level? {
        guard let fields = ScenarioFields(node, what: "an entry of 'readings'", keys: .loadLevel, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        let since = fields.require("at", because: "write at: 30s").flatMap { _ in fields.limitedDuration("at") }
        let value = fields.require("value", because: "write value: 92").flatMap { fields.int(of: $0, "value") }
        guard let since, let value else {
            return nil
        }
        return Scenario.Load.Level(since: since, value: Int(value))
    }

    private func sentAlert(_ node: YAMLNode) -> Scenario.SentAlert? {
        guard let fields = ScenarioFields(node, what: "an entry of 'alerts'", keys: .sentAlert, self.mistakes) else {
            return nil
        }
        defer { fields.finish() }
        let when = fields.require("at", because: "write at: 30s").flatMap { fields.length(of: $0, "at") }
        let labels = fields.named("labels").compactMap { pair in
            fields.text(of: pair.value, pair.key.text).map { (pair.key.text, $0) }
        }
        let kinds = [PlanAlert.Kind.alert, .webhook]
        let found = kinds.compactMap { kind in fields.take(kind.rawValue).map { (kind, $0) } }
        guard found.count == 1, let (kind, value) = found.first else {
            let words = found.map(\.0.rawValue)
            let place = "the entry of 'alerts'"
            self.mistakes.report(.scenarioFault(words, in: place, at: node.span, known: kinds.map(\.rawValue)))
            return nil
        }
        guard let when, let name = fields.text(of: value, kind.rawValue) else {
            return nil
        }
        return Scenario.SentAlert(when: when, kind: kind, name: name, labels: Dictionary(labels) { first, _ in first })
    }

    private func ask(_ node: YAMLNode, _ watch: inout Scenario.Watch) {
        guard let fields = ScenarioFields(node, what: "'ask'", keys: .simulatedAsk, self.mistakes) else {
            return
        }
        watch.entryApprovers = (fields.texts("from") ?? []).compactMap { text, span in
            guard let approver = Approver(text: text) else {
                let known = ["role:NAME", "person:NAME"]
                self.mistakes.report(.scenarioUnknownWord(text, for: "from", at: span, known: known))
                return nil
            }
            return approver
        }
        watch.approvalTimeout = fields.limitedDuration("timeout") ?? watch.approvalTimeout
        fields.finish()
    }

}
