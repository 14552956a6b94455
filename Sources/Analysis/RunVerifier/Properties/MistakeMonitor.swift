// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The history of a path from which the verifier warns of ordinary mistakes, without a declared property.
struct MistakeMonitor: Sendable {
    private(set) var outages = OutageMonitor()
    private var drains = DrainMonitor()
    private var oversights = OversightMonitor()
    /// The nodes that did not answer the probe of the current event.
    private var silent: UInt16 = 0

    func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live, _ rules: OutageRules) {
        self.outages.mix(into: &fingerprint, live, rules)
        self.oversights.mix(into: &fingerprint, live, rules)
        if rules.hasTraffic {
            self.drains.mix(into: &fingerprint)
        }
    }

    /// Takes an event before the machine handles it.
    mutating func take(_ event: RunEvent, _ machine: RunMachine, _ rules: OutageRules) {
        self.silent = 0
        guard self.outages.isWatching || !rules.oversights.promotions.isEmpty else {
            return
        }
        switch event {
        case .observed(_, let reports, _):
            self.outages.see(rules.bits(of: reports.filter { $0.facts["serving"] == .bool(true) }.compactMap(\.target)))
            for report in reports {
                self.oversights.check(report.target, rules)
            }
        case .probed(let request, let reports, _):
            let state = machine.state(awaiting: request)
            if state?.action.verb == "probe" {
                self.outages.see(rules.bits(of: reports.filter { !$0.isUnanswered }.compactMap(\.target)))
            } else if let probe = state?.action.probe, ![.kafka, .zookeeper].contains(probe.descriptor) {
                self.silent = rules.bits(of: reports.filter(\.isUnanswered).compactMap(\.target))
            }
            // An open port says nothing about a replica's data.
            for report in reports where state?.action.probe?.descriptor != .tcp {
                self.oversights.check(report.target, rules)
            }
        default: break
        }
    }

    /// Takes a note of the run; `waits` has the subjects of the waits that were running before the event.
    mutating func take(_ note: RunNote, _ waits: [StepKey: WaitSubjects], _ rules: OutageRules) {
        self.outages.take(note, waits, silent: self.silent, rules)
        self.oversights.take(note, rules)
        self.drains.take(note)
    }

    mutating func decide(_ act: Action, _ machine: RunMachine, _ rules: OutageRules) -> [Finding] {
        var findings = self.oversights.decide(act, rules)
        guard act.effectClass.isMutating else {
            return findings
        }
        let down = self.outages.down
        findings += self.outages.decide(act, in: rules.places.steps(act.step), machine, rules)
        if rules.hasTraffic {
            findings += self.drains.decide(
                act,
                in: rules.places.steps(act.step),
                down: down,
                taken: self.outages.down & ~down,
                machine,
                rules
            )
        }
        return findings
    }

    /// Records the end of a command, or with no report that it was withdrawn.
    mutating func end(_ act: Action, _ report: CommandReport?, _ rules: OutageRules) {
        self.outages.end(act, report, rules)
    }

    func finish(_ outcome: RunOutcome, _ machine: RunMachine, _ rules: OutageRules) -> [Finding] {
        self.outages.finish(outcome, rules) + self.drains.finish(outcome, machine, rules)
    }
}
