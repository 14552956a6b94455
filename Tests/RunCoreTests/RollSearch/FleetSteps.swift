// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import WatchSettings

/// Writes the steps of runbooks for a ``ModelFleet``.
enum FleetSteps {
    static let (stop, start, restart) = (
        "service: web, do: stop", "service: web, do: start", "service: web, do: restart"
    )
    static let (drain, undrain) = (command("drain") + ", drains: target", command("undrain") + ", returns: target")
    static let (first, second) = ("'[web[0]]'", "'[web[1]]'")
    static let approval = "{ approve: { message: Go on, from: [role:sre], timeout: 10m, on_timeout: refused } }"
    static let allServe = "{ title: All serve, ensure: 'web.all(n, n.serving)' }"
    static let isFenced = ", verify: { ssh: { command: [is-fenced] }, expect: result.exit_status == 0 }"

    static func command(_ word: String, _ effect: String = "changes") -> String {
        "command: [\(word)], effect: \(effect)"
    }

    static func step(_ action: String, on nodes: String = "node", undo: String? = nil, _ more: String = "") -> String {
        "{ run: { targets: \(nodes), \(action) }\(undo.map { ", undo: { run: { \($0) } }" } ?? "")\(more) }"
    }

    static func loop(_ steps: String..., over nodes: String = "web", width: Int = 1) -> String {
        "{ for_each: { as: node, in: \(nodes), serial: \(width) }, steps: [\(steps.filter { !$0.isEmpty }.joined(separator: ", "))] }"
    }
}

extension ModelFleet {
    /// Creates a fleet with an engine that keeps the drains of its runs.
    init(_ steps: [String], size: Int = 3, head: String = "", hasObligations: Bool = true) throws {
        var roll = GeneratedRoll()
        roll.size = size
        self.init(try roll.binding(steps: steps.filter { !$0.isEmpty }, head: head), hasObligations: hasObligations)
        self.engine = GuardedEngine()
    }

    /// Runs it after a change to its hosts or its operators.
    func running(_ change: (inout ModelFleet) -> Void = { _ in }) throws -> ModelFleet {
        var fleet = self
        change(&fleet)
        try fleet.run()
        return fleet
    }

    /// Returns a new run of the same runbook on the same hosts.
    var again: ModelFleet {
        var binding = self.machine.binding
        binding.run = RunID(binding.run.text + "b")
        return self.followed(by: binding)
    }

    var sent: [String] { self.commands.map { "\($0.verb) \($0.node)" } }
}

/// Applies the guard rails and keeps the records that an engine shares between its runs.
final class GuardedEngine: ModelEngine {
    var records = NodeClaims()

    func follow(_ event: RunEvent, causing effects: [RunEffect], of binding: RunBinding) {
        if self.records.isAffected(by: event, causing: effects, of: binding) {
            self.records.follow(event, causing: effects, of: binding)
        }
    }

    func objection(
        to act: Action,
        of binding: RunBinding,
        at moment: Instant,
        serving: (NodeName) -> Bool
    ) -> CommandReport? {
        var admission = Admission(binding, isUnattended: false, panicThreshold: 50)
        var ticket = self.records.announce(act, in: binding.inventory, at: moment)
        var seen = Admission.Observations()
        seen.monitored = admission.checks(for: act, records: self.records).monitored.map {
            ProbeReport(target: $0, facts: ["serving": .bool(serving($0))])
        }
        let evidence = Admission.Evidence(now: moment, limits: BlastRadiusLimits(), observations: seen)
        let obstacle = admission.admit(&ticket, given: evidence, records: &self.records)
        admission.finish(ticket, wasSent: obstacle == nil, at: moment, records: &self.records)
        return obstacle.map { admission.report(of: $0, records: &self.records) }
    }
}
