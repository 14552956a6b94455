// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Exposes a target's result to expressions.
extension TargetCommandMachine {
    /// Returns this target's result as expressions see it.
    func result(_ step: StepMachine, _ context: RunContext) -> CELValue {
        let (name, hidden) = (step.planned.name, self.report?.value.hidden)
        guard !step.planned.isRequest else {
            return step.planned.addingOutputs(to: self.answer(of: name), hidden: hidden)
        }
        let result = CommandResult(
            outcome: self.outcome,
            report: self.report,
            attempts: self.attempt,
            problem: self.reason,
            step: name
        )
        return step.planned.addingOutputs(
            to: NodeValue.result(ResultTypes.command, target: self.target, .command(result), in: context),
            hidden: hidden
        )
    }

    /// Returns the reason that a step whose command has done its work has no secret for the later steps, or `nil`.
    func lackOfSecret(_ step: StepMachine) -> String? {
        let hidden = self.report?.value.hidden
        guard step.planned.state.makesSecret, hidden == nil || hidden?.problem != nil else {
            return nil
        }
        return "its secret was not kept, because \(hidden?.problem ?? "its output is not known"). "
            + "To make a new one, retry with --from \(step.key.stepName)"
    }

    /// Whether a change that makes a secret has not reported a failure, so that the secret may be in use.
    func mayHaveMadeUnseenSecret(_ step: StepMachine) -> Bool {
        guard step.planned.state.makesSecret, step.planned.acting?.effect.isMutating == true else {
            return false
        }
        // An operator has confirmed that it did not happen.
        if case .undecided = self.phase {
            return false
        }
        switch self.report?.value.ending {
        case .exited(let status)?:
            // A request without a response has the status 0, and a shell reports a signal as 128 and its number.
            let isUnanswered = status == 0 || Action.gatewayStatuses.contains(status)
            return self.wasDone || (step.planned.isRequest ? isUnanswered : status > 128)
        case .timedOut?, .signalled?, .inDoubt?: return true
        default: return false
        }
    }

    /// Returns the response to a request as expressions see it.
    private func answer(of step: String) -> CELValue {
        let isAnswered: Bool
        var status = CELValue.unknown(CELUnknown("it was not answered"))
        if case .exited(let number) = self.report?.value.ending, number > 0 {
            status = .int(Int64(number))
            isAnswered = true
        } else {
            isAnswered = false
        }
        let body = self.report?.value.standardOutput ?? ""
        var json = CELValue.unknown(CELUnknown(isAnswered ? "the answer is no JSON" : "it was not answered"))
        if self.report?.value.isOutputCut ?? false {
            json = .unknown(CELUnknown("the answer is too long to be kept whole"))
        } else if isAnswered, let parsed = try? JSON(parsing: Array(body.utf8)) {
            json = CELValue(parsed)
        }
        var text = isAnswered ? CELValue.string(body) : status
        let flaw = self.report?.value.flaw(ofErrors: false, "the response of '\(step)'")
        let maskedBody = self.report?.value.maskedOutput
        if let reason = flaw {
            text = .unknown(CELUnknown(reason))
            json = isAnswered ? maskedBody.flatMap(MaskedText.document) ?? text : json
        }
        var headers =
            self.report?.value.headers.map(ResponseHeaders.value(of:))
            ?? .unknown(CELUnknown(isAnswered ? "the headers were not kept" : "there was no response"))
        if self.report?.value.isAssumed ?? false {
            text = .unknown(CELUnknown(CommandReport.assumedReason))
            (status, json, headers) = (text, text, text)
        }
        if let source = self.report?.value.opaqueSource {
            (text, json, headers) = (source.fact("body").value, source.fact("json").value, source.fact("headers").value)
        }
        let fields: [CELRecord.Field] = [
            .init("outcome", .string(self.outcome?.rawValue ?? "")),
            .init("succeeded", .bool(self.outcome == .succeeded)), .init("status", status),
            .init("body", text), .init("json", json), .init("attempts", .int(Int64(self.attempt))),
            .init("headers", headers), .init("problem", .string(self.reason ?? "")),
        ]
        guard self.report?.value.isOutputCut == true || isAnswered && flaw != nil else {
            return .record(CELRecord(ResultTypes.request.name, fields: fields))
        }
        let kept = self.report?.value.isOutputCut == true ? body.plainOutput(isCut: true) : body
        let source = ResponseFields(fields, body: kept, isOnlyMasked: maskedBody != nil)
        return .record(CELRecord(ResultTypes.request.name, source: source))
    }
}

/// The fields of a response whose body was cut, masked or not UTF-8.
final class ResponseFields: PartialTextSource {
    private let fields: [CELRecord.Field]
    private let body: String
    private let isOnlyMasked: Bool

    init(_ fields: [CELRecord.Field], body: String, isOnlyMasked: Bool) {
        self.fields = fields
        self.body = body
        self.isOnlyMasked = isOnlyMasked
    }

    func adding(_ field: CELRecord.Field) -> ResponseFields {
        ResponseFields(self.fields + [field], body: self.body, isOnlyMasked: self.isOnlyMasked)
    }

    var names: [String] {
        self.fields.map(\.name)
    }

    func value(of field: String) -> CELValue? {
        self.fields.first { $0.name == field }?.value
    }

    func keptText(of field: String) -> String? {
        field == "body" ? self.body : nil
    }

    func maskedText(of field: String) -> String? {
        self.isOnlyMasked ? self.keptText(of: field) : nil
    }
}
