// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunCore
package import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

/// The trace of a run that an engine is driving.
package final class RunTrace: Sendable {
    private let binding: RunBinding
    private let context: TraceContext
    private let exporter: SpanExporter
    private let isSampled: Bool
    private let builder: Mutex<SpanBuilder>

    package init(of binding: RunBinding, exporter: SpanExporter) {
        let context = TraceContext(of: binding.run)
        (self.binding, self.context, self.exporter) = (binding, context, exporter)
        self.isSampled = context.isSampled(ratio: exporter.settings.ratio)
        self.builder = Mutex(SpanBuilder(of: binding))
    }

    /// Rebuilds the open spans from the journal, and exports the finished ones again.
    ///
    /// The previous engine may have died before it sent them. A span that is sent twice is identical both times.
    package func restore(from entries: [JournalEntry]) {
        for entry in entries where self.isSampled {
            self.add(entry.event)
            for effect in entry.effects {
                self.add(effect, at: entry.event.moment)
            }
        }
    }

    func add(_ event: RunEvent) {
        self.update(isUrgent: false) { $0.add(event) }
    }

    func add(_ effect: RunEffect, at moment: Instant) {
        // Nothing sends the spans of an ended run again, so they do not wait in memory.
        let isLast = if case .finish = effect { true } else { false }
        self.update(isUrgent: isLast) { $0.add(effect, at: moment) }
    }

    private func update(isUrgent: Bool, _ change: (inout SpanBuilder) -> Void) {
        guard self.isSampled else {
            return
        }
        let spans = self.builder.withLock { builder in
            change(&builder)
            return builder.takeFinished()
        }
        self.exporter.add(spans, isUrgent: isUrgent)
    }

    /// An action with this many headers or variables gets no further one, which could exceed a limit.
    private static let entryLimit = 64

    /// Returns the action with `traceparent` or `TRACEPARENT`, unless the runbook sets it.
    ///
    /// The machine and the journal never see the result, so effect ids, receipts and approval digests stay the same.
    func propagating(to action: Action) -> Action {
        guard self.exporter.settings.propagates else {
            return action
        }
        let value = self.context.traceparent(of: action.effect, isSampled: self.isSampled)
        var action = action
        var variables = action.setting.environment
        switch action.command {
        case .request(var request):
            if request.headers.count < Self.entryLimit,
                !request.headers.contains(where: { $0.name.lowercased() == "traceparent" })
            {
                request.headers.append(Action.Variable(name: "traceparent", value: value))
                action.command = .request(request)
            }
            return action
        case .script(_, let own): variables += own
        case .arguments: break
        }
        if variables.count < Self.entryLimit, !variables.contains(where: { $0.name == "TRACEPARENT" }) {
            action.setting.environment.append(Action.Variable(name: "TRACEPARENT", value: value))
        }
        return action
    }
}
