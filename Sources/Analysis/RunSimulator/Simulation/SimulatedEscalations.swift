// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Monitoring
import ProblemTracking
import RunCore
import RunPlan
import RunVocabulary

/// The pages that a simulation schedules and cancels, by the same rules as the engine's outbox.
///
/// Pages do not affect the run, so they are added to the result afterwards. No one acknowledges a failed run.
struct SimulatedEscalations {
    private struct Scheduled {
        let at: Instant
        /// The gate, or `nil` for a failed run.
        let step: StepKey?
        let page: Page
    }

    private var scheduled: [Scheduled] = []
    private var remarks: [RunID: RunRemarks] = [:]

    mutating func apply(_ effect: RunEffect, of binding: RunBinding, at moment: Instant, _ rules: EscalationRules) {
        self.remarks[binding.run, default: RunRemarks()].add(effect)
        switch rules.change(for: effect, of: binding, self.remarks[binding.run, default: RunRemarks()], at: moment) {
        case .start(let gate, let pages):
            self.scheduled += pages.map { Scheduled(at: moment + $0.after, step: gate?.step, page: $0) }
        case .stop(let step, let person):
            self.scheduled.removeAll {
                $0.step == step && $0.at > moment && (person == nil || $0.page.destination.person == person)
            }
        case nil: break
        }
    }

    /// Adds the pages to a result; those of a gate that is still open end with the simulation.
    func add(to result: inout SimulationResult, endingAt end: Instant) {
        let sent = self.scheduled.filter { $0.step == nil || $0.at <= end }.sorted { $0.at < $1.at }
        var entries: [TimelineEntry] = []
        for (index, item) in sent.enumerated() {
            let destination = item.page.destination.text
            let previous = index == 0 ? nil : sent[index - 1]
            if let previous, (previous.at, previous.step, previous.page.stage) == (item.at, item.step, item.page.stage)
            {
                entries[entries.count - 1].text += ", \(destination)"
            } else {
                entries.append(TimelineEntry(at: item.at, .page, step: item.step, "\(item.page.stage): \(destination)"))
            }
        }
        result.timeline = Self.merge(entries, into: result.timeline, by: \.at)
        let moments = sent.map { SimulationResult.Moment(at: $0.at, what: .paged($0.page)) }
        result.moments = Self.merge(moments, into: result.moments, by: \.at)
    }

    /// Inserts each new element after the existing ones of the same time.
    private static func merge<Element>(
        _ new: [Element],
        into existing: [Element],
        by time: (Element) -> Instant
    ) -> [Element] {
        guard !new.isEmpty else {
            return existing
        }
        var (merged, rest) = ([Element](), new[...])
        for element in existing {
            while let next = rest.first, time(next) < time(element) {
                merged.append(rest.removeFirst())
            }
            merged.append(element)
        }
        return merged + rest
    }
}
