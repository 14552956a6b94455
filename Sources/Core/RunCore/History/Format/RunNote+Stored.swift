// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The stored form of notes.
extension RunNote {
    var stored: JSON {
        switch self {
        case .entered(let step, let verb, let label):
            JSON(fields: [
                "do": "enter", "step": step, "verb": verb, "state": label.map { [$0.id.region.index, $0.id.index] },
                "iterations": label?.iterations.map {
                    JSON(fields: ["element": $0.element, "number": $0.number, "total": $0.total])
                },
            ])
        case .left(let step, let outcome, let reason):
            JSON(fields: ["do": "leave", "step": step, "outcome": outcome, "reason": reason])
        case .targetEnded(let step, let target, let outcome, let reason):
            JSON(fields: ["do": "end_target", "step": step, "target": target, "outcome": outcome, "reason": reason])
        case .retrying(let step, let target, let attempt, let moment, let reason):
            JSON(fields: [
                "do": "retry", "step": step, "target": target, "attempt": attempt, "at": moment, "reason": reason,
            ])
        case .waiting(let step, let target, let reason):
            JSON(fields: ["do": "wait", "step": step, "target": target, "reason": reason])
        case .warning(let step, let text): JSON(fields: ["do": "warn", "step": step, "reason": text])
        case .slow(let step, let reason, let severity):
            JSON(fields: ["do": "report_slow", "step": step, "reason": reason, "severity": severity.rawValue])
        case .halted(let step, let reason): JSON(fields: ["do": "halt", "step": step, "reason": reason])
        case .chose(let step, let branch): JSON(fields: ["do": "choose", "step": step, "branch": branch])
        case .voteCounted(let step, let vote, let have, let needed):
            JSON(fields: [
                "do": "count_vote", "step": step, "person": vote.person, "roles": vote.roles,
                "decision": vote.decision.rawValue, "digest": vote.digest, "comment": vote.comment,
                "inputs": vote.inputs.isEmpty ? nil : vote.inputs, "voided": vote.voided, "have": have,
                "needed": needed,
            ])
        case .inDoubt(let step, let target, let reason):
            JSON(fields: ["do": "doubt", "step": step, "target": target, "reason": reason])
        case .stopping(let reason): JSON(fields: ["do": "stop_steps", "reason": reason])
        case .cleanupStopped(let step, let reason, let channels):
            JSON(fields: ["do": "escalate", "step": step, "reason": reason, "channels": channels])
        case .tookDown(let node, let step): JSON(fields: ["do": "hold", "node": node, "step": step])
        case .returned(let node): JSON(fields: ["do": "release", "node": node])
        case .summary(let summary): summary.stored
        case .paused(let report): JSON(fields: ["do": "pause", "pause": report.stored])
        case .unpaused: JSON(fields: ["do": "continue"])
        case .reused(let step, let target, let reason):
            JSON(fields: ["do": "reuse", "step": step, "target": target, "reason": reason])
        case .ignored(.alreadyEnded): JSON(fields: ["do": "ignore_late"])
        case .ignored(.notWaitedFor(let reason)): JSON(fields: ["do": "ignore", "reason": reason])
        case .ignored(.vote(let step, let person, let refusal)):
            JSON(fields: ["do": "ignore_vote", "step": step, "person": person, "refusal": refusal.storedName])
        case .ignored(.settlement(let step, let reason)):
            JSON(fields: ["do": "ignore_settlement", "step": step, "reason": reason])
        case .ignored(.earlyClock(let moment)): JSON(fields: ["do": "ignore_timer", "at": moment])
        }
    }

    init(_ kind: String, stored reader: RecordReader, in pinned: SharedBinding) throws(ReplayError) {
        var step: StepKey { get throws(ReplayError) { StepKey(try reader.text("step")) } }
        var reason: String { get throws(ReplayError) { try reader.text("reason") } }
        let target = reader.optionalText("target").map { NodeName($0) }
        switch kind {
        case "enter": self = .entered(try step, verb: try reader.text("verb"), label: try StepLabel(reader, in: pinned))
        case "leave": self = .left(try step, try reader.value("outcome"), reason: reader.optionalText("reason"))
        case "end_target":
            self = .targetEnded(try step, target, try reader.value("outcome"), reason: reader.optionalText("reason"))
        case "retry":
            let attempt = try reader.number("attempt")
            self = .retrying(try step, target, attempt: attempt, at: try reader.value("at"), reason: try reason)
        case "wait": self = .waiting(try step, target, reason: try reason)
        case "warn": self = .warning(try step, try reason)
        case "report_slow": self = .slow(try step, reason: try reason, try reader.word("severity"))
        case "halt": self = .halted(try step, reason: try reason)
        case "choose": self = .chose(try step, branch: try reader.text("branch"))
        case "count_vote":
            var vote = Vote(
                person: try reader.value("person"),
                roles: try reader.values("roles"),
                decision: try reader.word("decision"),
                digest: try reader.text("digest"),
                comment: try reader.text("comment"),
                inputs: try reader.optional("inputs") ?? [:]
            )
            vote.voided = try reader.values("voided")
            self = .voteCounted(try step, vote, have: try reader.number("have"), needed: try reader.number("needed"))
        case "doubt": self = .inDoubt(try step, target, reason: try reason)
        case "stop_steps": self = .stopping(reason: try reason)
        case "escalate": self = .cleanupStopped(try step, reason: try reason, channels: try reader.values("channels"))
        case "hold": self = .tookDown(try reader.value("node"), try step)
        case "release": self = .returned(try reader.value("node"))
        case "summarize": self = .summary(try EndingSummary(stored: reader))
        case "pause": self = .paused(try PauseReport(stored: RecordReader(body: reader.value("pause"), kind: kind)))
        case "continue": self = .unpaused
        case "reuse": self = .reused(try step, target, reason: try reason)
        case "ignore_late": self = .ignored(.alreadyEnded)
        case "ignore": self = .ignored(.notWaitedFor(try reason))
        case "ignore_vote": self = .ignored(.vote(try step, try reader.value("person"), try reader.named("refusal")))
        case "ignore_settlement": self = .ignored(.settlement(try step, reason: try reason))
        case "ignore_timer": self = .ignored(.earlyClock(try reader.value("at")))
        default: throw ReplayError("this version does not support the decision '\(kind)'")
        }
    }
}

extension StepLabel {
    fileprivate init?(_ reader: RecordReader, in pinned: SharedBinding) throws(ReplayError) {
        guard let place: [Int] = try reader.optional("state") else {
            return nil
        }
        let regions = pinned.binding.plan.regions
        guard place.count == 2, regions.indices.contains(place[0]), regions[place[0]].states.indices.contains(place[1])
        else {
            throw ReplayError("the plan has no step at \(place)")
        }
        self.init(
            pinned[StateID(region: RegionID(place[0]), index: place[1])],
            key: try reader.value("step"),
            iterations: try reader.objects("iterations") { own throws(ReplayError) in
                let element = own.optionalText("element")
                return Iteration(element: element, number: try own.number("number"), total: try own.number("total"))
            },
            in: pinned
        )
    }
}

extension RunMachine.Doubt {
    var stored: JSON {
        JSON(fields: ["step": self.step, "target": self.target, "reason": self.reason])
    }

    init(stored reader: RecordReader) throws(ReplayError) {
        self.init(
            step: try reader.value("step"),
            target: try reader.optional("target"),
            reason: try reader.text("reason")
        )
    }
}

extension PauseReport {
    var stored: JSON {
        let reminder: Int? = if case .reminder(let number) = self.occasion { number } else { nil }
        let pauses = self.pauses.map {
            JSON(fields: [
                "cause": $0.cause.rawValue, "by": $0.by, "reason": $0.reason, "offers_skip": $0.offersSkip,
                "risks": $0.risks.map(\.text), "needs_new_approval": $0.needsNewApproval, "about_path": $0.isAboutPath,
                "next": $0.next, "expires_at": $0.expiresAt,
            ])
        }
        return JSON(fields: [
            "causes": pauses, "since": self.since, "stopped": self.stopped, "began": self.occasion == .began,
            "reminder": reminder,
        ])
    }

    init(stored reader: RecordReader) throws(ReplayError) {
        let pauses = try reader.objects("causes") { own throws(ReplayError) in
            var pause = Pause(try own.word("cause"), by: try own.optional("by"), reason: try own.text("reason"))
            pause.risks = try own.values("risks").map { (text: String) in DataRisk.ID(text) }
            (pause.offersSkip, pause.needsNewApproval) = (own.flag("offers_skip"), own.flag("needs_new_approval"))
            (pause.isAboutPath, pause.next) = (own.flag("about_path"), own.optionalText("next"))
            pause.expiresAt = try own.optional("expires_at")
            return pause
        }
        let reminder: Int? = try reader.optional("reminder")
        self.init(
            pauses: pauses,
            since: try reader.value("since"),
            stopped: try reader.values("stopped"),
            occasion: reminder.map { .reminder($0) } ?? (reader.flag("began") ? .began : .repeated)
        )
    }
}

extension VoteRefusal: StoredCase {
    var storedName: String {
        switch self {
        case .otherDigest: "other_digest"
        case .notAnApprover: "not_an_approver"
        case .notAsked: "not_asked"
        case .notOffered: "not_offered"
        case .ownRequest: "own_request"
        case .duplicate: "duplicate"
        case .invalidInputs: "invalid_inputs"
        case .otherInputs: "other_inputs"
        case .gateNotOpen: "gate_not_open"
        }
    }
}
