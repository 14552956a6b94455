// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunSimulator
package import RunVocabulary
import RunbookSource

/// One row of the comparison of expected and actual events.
package struct ComparisonRow: Hashable, Sendable {
    package enum Mark: String, Hashable, Sendable {
        /// Nothing specific was expected here.
        case free
        case met
        case missing
        case unexpected
    }

    package var mark: Mark
    package var expected: String
    /// The time since the start of the scenario, or `nil` if the event did not happen.
    package var at: Instant?
    package var happened: String
}

/// Merges the lists of expected events with the single list of actual events.
struct Comparison {
    private let result: SimulationResult
    private var marks: [Int: (mark: ComparisonRow.Mark, expected: String)] = [:]
    /// The missing expectations, by the index of the event that follows them.
    private var missing: [Int: [String]] = [:]

    init(_ result: SimulationResult) {
        self.result = result
    }

    /// Adds one aligned list.
    ///
    /// `indices` gives the positions of its actual events among the simulation's events.
    mutating func add(_ alignment: Alignment, _ wanted: [ExpectedEvent], at indices: [Int]) {
        for (index, mark) in zip(indices, alignment.marks) {
            switch mark {
            case .met(let number): self.marks[index] = (.met, wanted[number].text)
            case .inGap: self.marks[index] = (.free, "...")
            case .unexpected: self.marks[index] = (.unexpected, "")
            }
        }
        for (number, before) in alignment.missing {
            let index = before < indices.count ? indices[before] : self.result.moments.count
            self.missing[index, default: []].append(wanted[number].text)
        }
    }

    mutating func refuse(_ index: Int) {
        self.marks[index] = (.unexpected, "(listed in 'avoids')")
    }

    func rows(_ expectation: Expectation) -> [ComparisonRow] {
        var rows: [ComparisonRow] = []
        let names = self.result.shownNames
        for (index, moment) in self.result.moments.enumerated() {
            rows += self.missingRows(at: index)
            guard moment.what.isShown else {
                continue
            }
            let (mark, expected) = self.marks[index] ?? (.free, "")
            var text = moment.what.text
            if case .entered(let key) = moment.what, let name = names[key] {
                // A test names a step by its key.
                text = "\(name) [\(key)]"
            }
            rows.append(ComparisonRow(mark: mark, expected: expected, at: moment.at, happened: text))
        }
        rows += self.missingRows(at: self.result.moments.count)
        let ending = self.result.endingWord
        let wanted = expectation.ending?.value
        let reason = self.result.endingReason
        rows.append(
            ComparisonRow(
                mark: wanted.map { $0 == ending ? .met : .unexpected } ?? .free,
                expected: wanted?.rawValue ?? "",
                at: self.result.endedAt,
                happened: ending.rawValue + (reason.isEmpty ? "" : ": \(reason)")
            )
        )
        return rows
    }

    private func missingRows(at index: Int) -> [ComparisonRow] {
        (self.missing[index] ?? []).map { ComparisonRow(mark: .missing, expected: $0, at: nil, happened: "") }
    }
}

extension SimulationResult.Moment.What {
    var isShown: Bool {
        if case .left = self { false } else { true }
    }

    /// The form shown in reports.
    var text: String {
        switch self {
        case .entered(let key): key.text
        case .left(let key, let outcome, _, _): "\(key) \(outcome.rawValue)"
        case .sent(_, let target, let text): "\(target?.text ?? "engine"): \(text.onOneLine)"
        case .notified(let channels, let severity, let message):
            "\(severity.rawValue) to \(channels.joined(separator: ", ")): \(message.onOneLine)"
        case .paged(let page): "page \(page.destination.text) after \(page.after)"
        }
    }
}
