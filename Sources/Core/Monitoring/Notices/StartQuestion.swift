// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The question whether a triggered run may start, to which the engine adds its forecast.
struct StartQuestion {
    /// The words that leave room for the title and the forecast within 80.
    private static let wordLimit = 32
    /// The words that the cause gets however long the reason for asking is.
    private static let reservedForCause = 10
    /// A shorter excerpt of a cause would say nothing.
    private static let shortestCause = 6
    /// The words of the log that are quoted even beyond the limit.
    private static let reservedForLog = 14

    let runbook: String
    /// The failing nodes, or else the trigger.
    let situation: String
    /// The findings, of which the first begins with the word "Cause".
    let causes: [String]
    /// The reason for asking, or `nil` if the runbook always asks.
    let objection: String?

    var text: String {
        let need = self.objection.map { "Approval is needed because \($0)." }
        let isRisk = !DataRisk.ID.cited(in: self.objection ?? "").isEmpty
        let isStated = isRisk || self.objection.map { self.situation.contains($0) } == true
        let question = "Start '\(self.runbook)'?"
        let action = [isStated ? nil : need, question].compactMap { $0 }.joined(separator: " ")
        guard !isRisk else {
            // The gravest risk comes first.
            return Briefing(risk: need, action: Briefing(self.situation, action: action).line).line
        }
        let room = Self.wordLimit - "\(self.situation) \(action)".split(separator: " ").count
        let cause = self.cause(within: isStated || need == nil ? room : max(room, Self.reservedForCause))
        // An SMS is cut at its end, so a long reason follows the question.
        let ordered = room < 0 && !isStated ? [question, need].compactMap { $0 }.joined(separator: " ") : action
        return Briefing(self.situation, error: cause, action: ordered).line
    }

    /// Returns as many whole findings as fit, or else a part of the first, so that no node gets the words of another.
    private func cause(within room: Int) -> String? {
        var causes = self.causes.map(ServiceCause.init)
        for index in causes.indices { causes[index].removeRoutineLines() }
        var text: String { causes.map(\.text).joined(separator: "; ") }
        let stated = self.situation + (self.objection ?? "")
        guard !causes.allSatisfy({ stated.contains($0.text.trimmingPrefix("Cause: ")) }) else {
            return nil
        }
        while text.split(separator: " ").count > room {
            guard causes.count > 1 else { return Self.shortening(causes[0], to: room) }
            causes.removeLast()
        }
        return text
    }

    /// Shortens one finding in the middle, because it begins with its node and ends with the log's error.
    private static func shortening(_ whole: ServiceCause, to room: Int) -> String? {
        var cause = whole
        let words = cause.text.split(separator: " ")
        guard room >= Self.shortestCause else { return nil }
        let lead = words[0] == "Cause:" ? ["Cause", "on", words[1] + ":"] : words.prefix(3)
        guard !cause.lines.isEmpty else {
            return (lead + ["…"] + words.suffix(room - 4)).joined(separator: " ")
        }
        let limit = max(room - 6, Self.reservedForLog)
        cause.shorten { $0.log.split(separator: " ").count <= limit }
        let log = cause.log.split(separator: " ")
        let quote: [Substring] = log.count <= limit ? ["its log ends:"] + log : ["…"] + log.suffix(limit)
        return (lead + quote).joined(separator: " ")
    }
}
