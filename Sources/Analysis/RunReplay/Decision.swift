// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
package import RunVocabulary

/// A run's decision, reduced to the parts that matter for comparison.
///
/// Two decisions are equal if they do the same to the same nodes at the same step. Reasons are ignored, because they
/// quote the runbook. Timeouts are ignored too, because they matter only when reached, which changes a later decision.
package struct Decision: Sendable {
    package enum Kind: String, Hashable, Sendable {
        case entered
        case left
        case targetLeft = "target_left"
        case retrying
        case halted
        case asked
        case sent
        case inquired
        case stopped
        case gateOpened = "gate_opened"
        case gateClosed = "gate_closed"
        case voteCounted = "vote_counted"
        case inDoubt = "in_doubt"
        case notified = "told"
        case stopping
        case finished
    }

    package let kind: Kind
    package let step: StepKey?
    package let text: String
    /// The effect with its irrelevant parts removed.
    private let essence: RunEffect
}

extension Decision: Hashable {
    package static func == (left: Self, right: Self) -> Bool {
        left.essence == right.essence
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.essence)
    }
}

extension Decision {
    private init(_ kind: Kind, _ step: StepKey?, _ essence: RunEffect, _ text: String) {
        self.kind = kind
        self.step = step
        self.essence = essence
        self.text = text
    }

    /// Fails for purely informational effects.
    init?(_ effect: RunEffect) {
        switch effect {
        case .observe(_, let nodes):
            let names = nodes.map(\.text).joined(separator: ", ")
            self.init(.asked, nil, .observe(RequestID(0), nodes: nodes), "checks the health of \(names)")
        case .probe(_, let order):
            var same = order
            same.timeout = .zero
            self.init(.asked, nil, .probe(RequestID(0), same), "probes \(order.whom): \(order.question.text)")
        case .act(let act): self.init(.sent, act.step, .act(act.essence), "sends \(act.shown)")
        case .inquire(let act):
            self.init(.inquired, act.step, .inquire(act.essence), "checks the result of \(act.shown)")
        case .stop(let effect): self.init(.stopped, nil, .stop(effect), "stops \(effect)")
        case .openGate(let gate):
            var same = gate
            same.digest = ""
            same.deadline = Instant(milliseconds: 0)
            self.init(
                .gateOpened,
                gate.step,
                .openGate(same),
                "\(gate.step) requests \(gate.kind.noun) from \(gate.from.text): \(gate.message)"
            )
        case .closeGate(let step): self.init(.gateClosed, step, .closeGate(step), "\(step) closes its approval request")
        case .notify(let notice):
            let channels = notice.channels.joined(separator: ", ")
            self.init(.notified, notice.step, .notify(notice), "notifies \(channels): \(notice.message)")
        case .finish(let outcome, let reason):
            let why = reason.isEmpty ? "" : ": \(reason)"
            let text = "ends as \(outcome.rawValue)\(why)"
            self.init(.finished, nil, .finish(outcome, reason: ""), text)
        case .note(let note): self.init(note)
        }
    }

    private init?(_ note: RunNote) {
        switch note {
        case .entered(let step, let verb, _):
            self.init(.entered, step, .note(.entered(step, verb: verb, label: nil)), "enters \(step) (\(verb))")
        case .left(let step, let outcome, let reason):
            let text = "\(step) \(outcome.rawValue)\(Self.why(reason))"
            self.init(.left, step, .note(.left(step, outcome, reason: nil)), text)
        case .targetEnded(let step, let target, let outcome, let reason):
            let place = target?.text ?? "this machine"
            let text = "\(step) on \(place): \(outcome.rawValue)\(Self.why(reason))"
            self.init(.targetLeft, step, .note(.targetEnded(step, target, outcome, reason: nil)), text)
        case .retrying(let step, let target, let attempt, let moment, let reason):
            let place = target.map { " on \($0)" } ?? ""
            let same = RunNote.retrying(step, target, attempt: attempt, at: moment, reason: "")
            self.init(
                .retrying,
                step,
                .note(same),
                "\(step)\(place): schedules attempt \(attempt)\(Self.why(reason))"
            )
        case .halted(let step, let reason):
            self.init(.halted, step, .note(.halted(step, reason: "")), "\(step) stops early\(Self.why(reason))")
        case .cleanupStopped(let step, let reason, _):
            self.init(.halted, step, .note(.cleanupStopped(step, reason: "", channels: [])), reason)
        case .voteCounted(let step, let vote, let have, let needed):
            var same = vote
            same.digest = ""
            let text = "\(step): \(vote.person) \(vote.decision.rawValue)\(vote.inputsText), \(have) of \(needed)"
            self.init(.voteCounted, step, .note(.voteCounted(step, same, have: have, needed: needed)), text)
        case .inDoubt(let step, let target, let reason):
            let place = target.map { " on \($0)" } ?? ""
            let text = "\(step)\(place) is in doubt\(Self.why(reason))"
            self.init(.inDoubt, step, .note(.inDoubt(step, target, reason: "")), text)
        case .stopping(let reason):
            self.init(.stopping, nil, .note(.stopping(reason: "")), "stops the steps in progress\(Self.why(reason))")
        // A choice shows in the next step that is entered, and its text quotes the runbook.
        case .chose, .waiting, .warning, .slow, .ignored: return nil
        // These notes follow from the commands that are sent.
        case .tookDown, .returned, .summary, .paused, .unpaused, .reused: return nil
        }
    }

    private static func why(_ reason: String?) -> String {
        reason.map { $0.isEmpty ? "" : ": \($0)" } ?? ""
    }
}

extension Action {
    fileprivate var essence: Action {
        var same = self
        (same.timeout, same.checkTime) = (.zero, .zero)
        return same
    }

    var shown: String {
        let attempt = self.attempt > 1 ? ", attempt \(self.attempt)" : ""
        let around =
            self.setting.environment.map { "\($0.name)=\($0.value)" }
            + [
                self.setting.scriptFile?.details.joined(separator: ", "),
                self.setting.directory.map { "in \($0)" },
                self.setting.input.map { "with input \($0.value.debugDescription)" },
            ]
            .compactMap { $0 }
        let setting = around.isEmpty ? "" : " (\(around.joined(separator: ", ")))"
        return "\(self.summary)\(setting) to \(self.target?.text ?? "this machine")\(attempt)"
    }
}

extension ProbeRequest {
    var whom: String {
        self.targets.isEmpty ? "from this machine" : self.targets.map(\.text).joined(separator: ", ")
    }
}

extension ProbeRequest.Question {
    var text: String {
        switch self {
        case .tcp(let port): "tcp port \(port)"
        case .http(let url, let port, let path): "http \(url ?? "\(port.map { ":\($0)" } ?? "")\(path)")"
        case .zookeeper(let questions): "zookeeper \(questions.map(\.rawValue).joined(separator: ", "))"
        case .kafka(let questions): "kafka \(questions.map(\.rawValue).joined(separator: ", "))"
        case .generic(let call): ([call.descriptor.name, call.subject] + call.choices).joined(separator: " ")
        case .ssh(let words): "ssh \(words.joined(separator: " "))"
        }
    }
}

extension ProbeCall<String> {
    /// The values of the arguments that select one of a few options, such as the type of a DNS record.
    fileprivate var choices: [String] {
        self.descriptor.arguments.compactMap { if case .choice = $0.type { self[$0.name] } else { nil } }
    }
}
