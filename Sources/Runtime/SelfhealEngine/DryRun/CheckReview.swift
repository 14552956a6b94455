// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import RunbookSource

/// Finds what is wrong with a later check although its condition is not meant to hold yet.
struct CheckReview {
    /// The condition's present value, in the words of a `Lookup`.
    let verdict: String
    let reports: [ProbeReport]

    private static let missingKey = "there is no key '"

    /// Reports a field that a good JSON answer lacks; it is a mistake if the answer has one that is spelt nearly so.
    var missingField: StartConditions.Finding? {
        guard let mark = self.verdict.firstRange(of: Self.missingKey) else {
            return nil
        }
        let name = String(self.verdict[mark.upperBound...].prefix { $0 != "'" })
        let keys = self.reports.flatMap { report -> [String] in
            if case .int(let status)? = report.facts["status"], !(200..<300).contains(status) {
                return []
            }
            let text = (report.facts["body"] ?? report.facts["stdout"])?.text ?? ""
            return (try? JSON(parsing: text)).map(Self.keys) ?? []
        }
        guard !keys.isEmpty else {
            return nil
        }
        let text = "the answer has no field '\(name)'"
        if !keys.contains(name), let meant = keys.first(where: { DidYouMean.isSlip(name, for: $0) }) {
            return .init(text: "\(text), but it has '\(meant)'")
        }
        return .init(text: text, doubt: "unless the earlier changes add it")
    }

    private static func keys(in json: JSON) -> [String] {
        switch json {
        case .object(let members): members.flatMap { [$0.name] + self.keys(in: $0.value) }
        case .array(let elements): elements.flatMap(self.keys)
        default: []
        }
    }

    /// Describes a check that seems to ask the wrong thing, provided that its nodes are serving.
    func oddity(of order: ProbeRequest, in state: PlanState?, after changes: AssumedChanges) -> StartConditions.Finding?
    {
        guard self.verdict != "true" else {
            let isTelling = [.stops, .fences, .promotes].contains(state?.action.effect)
            return isTelling ? .init(text: "its check passes already", doubt: "so it may not confirm the step") : nil
        }
        let texts = self.reports.compactMap { Self.fault(in: $0.facts, of: order, in: state, after: changes) }
        return changes.startsOrStops
            ? nil : texts.first.map { .init(text: $0, doubt: "unless the earlier changes alter that") }
    }

    private static func fault(
        in facts: [String: Fact],
        of order: ProbeRequest,
        in state: PlanState?,
        after changes: AssumedChanges
    ) -> String? {
        switch order.question {
        case .ssh:
            // A failure is an answer if the condition asks for the status, or if a file is not there yet.
            let condition: String? =
                if case .wait(let wait)? = state?.action { wait.until.text } else {
                    state?.action.acting?.verify?.expect.text
                }
            guard case .int(1...)? = facts["exit_status"], condition?.contains("exit_status") == false,
                let line = facts["stderr"]?.text.plainOutput.split(separator: "\n").first,
                !line.contains("No such file")
            else {
                return nil
            }
            return "its check fails now (\(line))"
        case _ where facts["open"] == .bool(false) || facts["answered"] == .bool(false):
            return "its check gets no answer now"
        case .http(let url, _, _) where facts["status"] == .int(404) && url.map(changes.mayCreate) != true:
            return "its check gets the status 404 now"
        default: return nil
        }
    }
}
