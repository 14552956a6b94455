// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Exposes a target's result to expressions.
extension TargetCommandMachine {
    /// Returns this target's result as expressions see it.
    func result(_ step: StepMachine, _ context: RunContext) -> CELValue {
        guard !step.planned.isRequest else {
            return step.planned.addingOutputs(to: self.answer)
        }
        let result = CommandResult(
            outcome: self.outcome,
            report: self.report,
            attempts: self.attempt,
            problem: self.reason
        )
        return step.planned.addingOutputs(
            to: NodeValue.result(ResultTypes.command, target: self.target, .command(result), in: context)
        )
    }

    /// The response to a request as expressions see it.
    private var answer: CELValue {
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
        var text = CELValue.string(body)
        var headers =
            self.report?.value.headers.map(ResponseHeaders.value(of:))
            ?? .unknown(CELUnknown(isAnswered ? "the headers were not kept" : "there was no response"))
        if self.report?.value.isAssumed ?? false {
            text = .unknown(CELUnknown(CommandReport.assumedReason))
            (status, json, headers) = (text, text, text)
        }
        return .record(
            CELRecord(
                ResultTypes.request.name,
                fields: [
                    .init("outcome", .string(self.outcome?.rawValue ?? "")),
                    .init("succeeded", .bool(self.outcome == .succeeded)), .init("status", status),
                    .init("body", text), .init("json", json), .init("attempts", .int(Int64(self.attempt))),
                    .init("headers", headers), .init("problem", .string(self.reason ?? "")),
                ]
            )
        )
    }
}
