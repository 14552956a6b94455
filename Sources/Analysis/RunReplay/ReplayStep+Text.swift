// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

extension RunEvent {
    /// The event's content, with one line for each subject.
    var evidence: [String] {
        switch self {
        case .started: return ["the run starts"]
        case .refused(let reason, _): return ["the run is refused: \(reason)"]
        case .resumed: return ["an engine resumes the run"]
        case .observed(_, let reports, _), .probed(_, let reports, _):
            return reports.map { "\($0.target?.text ?? "this machine"): \($0.text)" }
        case .began(let effect, _): return ["'\(effect)' is sent"]
        case .ended(let effect, let report, _): return ["'\(effect)' has ended: \(report.text)"]
        case .voted(let step, let vote, _):
            let comment = vote.comment.isEmpty ? "" : " (\(vote.comment))"
            return ["\(vote.person) votes at \(step): \(vote.decision.rawValue)\(comment)"]
        case .notified(_, let deliveries, _):
            return deliveries.map { delivery in
                "\(delivery.channel): \(delivery.failure.map { "delivery failed: \($0)" } ?? delivery.warning ?? "delivered")"
            }
        case .clockReached: return ["a timer fires"]
        case .cancelRequested(let person, let because, _):
            return ["\(person) cancels\(because.isEmpty ? "" : ": \(because)")"]
        case .settled(let step, let settlement, _):
            let what = settlement.happened ? "happened" : "did not happen"
            return ["\(settlement.by) settles \(step): it \(what) (\(settlement.because))"]
        case .undoRequested(let person, let because, _):
            return ["\(person) cancels with an undo\(because.isEmpty ? "" : ": \(because)")"]
        case .pauseRequested(let pause, _): return ["the run is paused: \(pause.text)"]
        case .continued(let continuation, _): return [continuation.text]
        case .abandoned(let reason, _): return ["the run is abandoned: \(reason)"]
        case .forecasted(_, let text, _, _): return text.split(separator: "\n").map { "forecast: \($0)" }
        case .triggerCleared(let what, _): return ["the trigger resolved: \(what)"]
        }
    }
}

extension ProbeReport {
    fileprivate var text: String {
        guard !self.facts.isEmpty else {
            return "no result"
        }
        let facts = self.facts.sorted { $0.key < $1.key }.map { "\($0.key) = \($0.value.text.plainOutput.oneLine)" }
        return facts.joined(separator: ", ")
    }
}

extension CommandReport {
    fileprivate var text: String {
        let ending =
            switch self.ending {
            case .exited(let status): "exit status \(status)"
            case .signalled(let name): "ended by signal \(name)"
            case .timedOut: "timed out and was stopped"
            case .stopped: "stopped"
            case .notSent(let reason): "not sent: \(reason)"
            case .inDoubt(let reason, _): "in doubt: \(reason)"
            }
        let printed = self.standardOutput.isEmpty ? self.standardError : self.standardOutput
        return printed.isEmpty ? ending : "\(ending), printed '\(printed.plainOutput.oneLine)'"
    }
}

extension String {
    private static let lineLimit = 120

    /// The text on one line, with white space collapsed, and truncated if it is long.
    var oneLine: String {
        let line = self.split { $0 == " " || $0.isNewline }.joined(separator: " ")
        return line.count > Self.lineLimit ? "\(line.prefix(Self.lineLimit - 1))…" : line
    }

    func padded(to width: Int) -> String {
        self + String(repeating: " ", count: max(0, width - self.count))
    }
}

extension Milliseconds {
    /// A timeline label such as `T+1m30s`.
    ///
    /// Times below a minute keep their fraction of a second.
    var label: String {
        self < .minutes(1) ? "T+\(self)" : "T+\(Milliseconds(self.count / 1_000 * 1_000))"
    }
}

extension [ReplayStep] {
    /// Formats each record with its content, followed by its decisions.
    func lines(isBrief: Bool) -> [String] {
        let moments = self.map(\.at.label)
        let width = moments.map(\.count).max() ?? 0
        let numbers = self.map { $0.record.map { "\($0)" } ?? "" }
        let numberWidth = numbers.map(\.count).max() ?? 0
        var lines: [String] = []
        for (index, step) in self.enumerated() {
            guard !isBrief || !step.decisions.isEmpty else {
                continue
            }
            let number = String(repeating: " ", count: numberWidth - numbers[index].count) + numbers[index]
            let head = "\(moments[index].padded(to: width))  \(number)  "
            let margin = String(repeating: " ", count: head.count)
            let evidence = isBrief ? [] : step.event.evidence
            let body = evidence + step.decisions.map { "→ \($0.text.oneLine)" }
            for (row, text) in body.enumerated() {
                lines.append((row == 0 ? head : margin) + text)
            }
        }
        return lines
    }
}
