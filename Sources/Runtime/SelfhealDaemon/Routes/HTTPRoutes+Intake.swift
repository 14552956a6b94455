// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import Monitoring
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealEngine
import SystemIO

/// Stores the alerts of a request and passes them to the monitor.
extension HTTPRoutes {
    typealias Wanted = ClusterMonitor.RoutedAlert

    /// Accepts the readable alerts of an authenticated message in Alertmanager's format.
    func takeMessage(_ request: HTTPRequest) async -> HTTPAnswer {
        let names = Set(self.runbooks.flatMap(\.alertNames))
        let now = self.engine.clock.now + self.engine.clock.offset
        let message: AlertReader.Message
        do {
            message = try AlertReader.alertmanager(request.body, at: now, wanting: names.contains)
        } catch {
            return self.refused(request, HTTPAnswer(400, error.message + "\n"))
        }
        if message.truncated > 0 {
            self.truncated(message.truncated)
        }
        let answer = await self.take(message.alerts, besides: message.unwanted, of: request)
        guard let first = message.refusals.first else {
            return answer
        }
        let more = message.refusals.count > 1 ? " (and \(message.refusals.count - 1) more)" : ""
        let rest = message.alerts.isEmpty ? "" : "; the valid alerts were accepted"
        let refusal = HTTPAnswer(400, "\(first.message)\(more)\(rest)\n")
        _ = self.refused(request, refusal, alerts: message.refusals.count)
        // A 503 makes the sender retry, and a 400 does not.
        return answer.status == 200 ? refusal : answer
    }

    /// Accepts the alerts that runbooks need.
    ///
    /// `unwanted` counts those that the reader has already dropped.
    ///
    /// Repeats and resolutions are accepted even when the queue is full.
    func take(_ alerts: [Alert], besides unwanted: Int = 0, of request: HTTPRequest) async -> HTTPAnswer {
        let runbooks = self.monitors.map(\.current.watched)
        let (routed, unmatched) = self.route(alerts.filter(\.isFiring), among: runbooks)
        let unwatched = unwanted + unmatched
        let wanted = routed.joined()
        var (taken, known, over) = (0, 0, 0)
        self.metrics.alerts(.unwatched, unwatched)
        defer {
            self.metrics.alerts(.accepted, taken)
            self.metrics.alerts(.repeated, known)
            self.metrics.alerts(.resolved, over)
        }
        do {
            // Send resolutions to the monitor before the store, or it could start runs for alerts that the store has
            // closed. They are sent again below, which covers alerts that another request stores in between.
            let ended = alerts.filter { !$0.isFiring && $0.kind == .alert }
            if !ended.isEmpty {
                self.send(.resolved(ended, at: self.engine.clock.now))
            }
            for batch in Self.batches(of: alerts.filter { !$0.isFiring }) {
                let resolved = try await self.engine.resolve(batch) { alert in
                    zip(self.monitors, runbooks).flatMap { monitor, watched in
                        watched.filter { $0.trigger(for: alert) != nil }.map { ($0.plan.runbook, monitor.scope) }
                    }
                }
                over += resolved.count
                if !resolved.isEmpty {
                    self.send(.resolved(resolved, at: self.engine.clock.now))
                }
            }
            for (monitor, own) in zip(self.monitors, routed) {
                for batch in Self.batches(of: own) {
                    let (new, duplicates) = try await monitor.receive(batch)
                    (taken, known) = (taken + new, known + duplicates)
                }
            }
        } catch {
            let text = "the alert could not be stored: \(EngineError(describing: error).message)\n"
            return self.refused(request, HTTPAnswer(503, text), alerts: max(1, wanted.count - taken - known))
        }
        let overflow = wanted.count - taken - known
        guard overflow == 0 else {
            let text =
                "the queue of \(MonitorSettings.alertLimit) alerts is full, so \(overflow) were not accepted; "
                + "send them again later\n"
            return self.refused(
                request,
                HTTPAnswer(503, text, headers: [HTTPHeader("Retry-After", "5")]),
                alerts: overflow
            )
        }
        let others = unwatched > 0 ? ", unmatched \(unwatched)" : ""
        return HTTPAnswer(200, "accepted \(taken), duplicate \(known), resolved \(over)\(others)\n")
    }

    /// Splits a list into parts that fit one transaction.
    private static func batches<Element>(of all: [Element]) -> [[Element]] {
        stride(from: 0, to: all.count, by: JournalLimits.recordsPerAppend).map {
            Array(all[$0...].prefix(JournalLimits.recordsPerAppend))
        }
    }

    /// Sends an event to all monitors.
    private func send(_ event: MonitorEvent) {
        for monitor in self.monitors {
            monitor.inbox.yield(.event(event))
        }
    }
}
