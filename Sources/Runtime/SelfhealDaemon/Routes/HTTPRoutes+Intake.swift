// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import Monitoring
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealEngine
import SystemIO
import WatchSettings

/// Stores the alerts of a request and passes them to the monitor.
extension HTTPRoutes {
    typealias Wanted = ClusterMonitor.RoutedAlert

    /// The results of one request's alerts.
    private struct Totals {
        var (accepted, duplicate, resolved, unmatched) = (0, 0, 0, 0)
        /// The number of alerts that did not fit into the queue.
        var overflow = 0
        /// The answer after a failure of the store.
        var failure: HTTPAnswer?
        /// One line for each runbook that a new webhook triggers: started, waiting or refused.
        var answers: [String] = []
    }

    /// Accepts the readable alerts of an authenticated message in Alertmanager's format.
    func takeMessage(_ request: HTTPRequest) async -> HTTPAnswer {
        let names = Set(self.runbooks.flatMap(\.alertNames))
        let now = self.engine.clock.now + self.engine.clock.offset
        var message: AlertReader.Message
        do {
            message = try AlertReader.alertmanager(request.body, at: now, wanting: names.contains)
        } catch {
            return self.refused(request, HTTPAnswer(400, error.message + "\n"))
        }
        if message.truncated > 0 {
            self.truncated(message.truncated)
        }
        var (totals, hasValidAlerts) = (Totals(), false)
        var (firstRefusal, refusals) = (AlertReader.Refusal?.none, 0)
        repeat {
            totals.unmatched += message.unwanted
            if let name = message.lastUnwanted {
                self.recordUnmatched(Alert(kind: .alert, name: name, labels: [:], isFiring: true, began: ""))
            }
            hasValidAlerts = hasValidAlerts || !message.alerts.isEmpty
            (firstRefusal, refusals) = (firstRefusal ?? message.refusals.first, refusals + message.refusals.count)
            await self.take(message.alerts, of: request, adding: &totals)
        } while totals.failure == nil && message.advance(wanting: names.contains)
        let answer = self.answer(request, with: totals)
        guard let firstRefusal else {
            return answer
        }
        let more = refusals > 1 ? " (and \(refusals - 1) more)" : ""
        let rest = hasValidAlerts ? "; the valid alerts were accepted" : ""
        let refusal = HTTPAnswer(400, "\(firstRefusal.message)\(more)\(rest)\n")
        _ = self.refused(request, refusal, alerts: refusals)
        // A 503 makes the sender retry, and a 400 does not.
        return answer.status == 200 ? refusal : answer
    }

    /// Accepts a webhook if a runbook needs it.
    func take(webhook: Alert, of request: HTTPRequest) async -> HTTPAnswer {
        var totals = Totals()
        await self.take([webhook], of: request, adding: &totals)
        if !webhook.isFiring, totals.failure == nil,
            totals.accepted + totals.duplicate + totals.resolved + totals.overflow == 0
        {
            self.recordUnmatched(webhook)
        }
        for monitor in self.monitors where totals.accepted > 0 {
            totals.answers += await monitor.answers(to: webhook)
        }
        return self.answer(request, with: totals)
    }

    /// Remembers an event for `selfheal why`.
    func recordUnmatched(_ alert: Alert) {
        self.daemon.unmatched.record(alert, among: self.runbooks, at: self.daemon.now)
    }

    /// Accepts the alerts that runbooks need.
    ///
    /// Repeats and resolutions are accepted even when the queue is full.
    private func take(_ alerts: [Alert], of request: HTTPRequest, adding totals: inout Totals) async {
        let runbooks = self.monitors.map(\.current.watched)
        let (routed, unmatched) = self.route(alerts, among: runbooks)
        totals.unmatched += unmatched
        let wanted = routed.joined()
        var (taken, known, over) = (0, 0, 0)
        defer {
            self.metrics.alerts(.accepted, taken)
            self.metrics.alerts(.repeated, known)
            self.metrics.alerts(.resolved, over)
        }
        do {
            over = try await self.resolve(alerts.filter { !$0.isFiring }, among: runbooks)
            for (monitor, own) in zip(self.monitors, routed) {
                for batch in Self.batches(of: own) {
                    let (new, duplicates) = try await monitor.receive(batch)
                    (taken, known) = (taken + new, known + duplicates)
                }
            }
        } catch {
            let text = "the alert could not be stored: \(EngineError(describing: error).message)\n"
            totals.failure = self.refused(request, HTTPAnswer(503, text), alerts: max(1, wanted.count - taken - known))
        }
        totals.accepted += taken
        totals.duplicate += known
        totals.resolved += over
        totals.overflow += wanted.count - taken - known
    }

    private func answer(_ request: HTTPRequest, with totals: Totals) -> HTTPAnswer {
        self.metrics.alerts(.unwatched, totals.unmatched)
        if let failure = totals.failure {
            return failure
        }
        let overflow = totals.overflow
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
        let others = totals.unmatched > 0 ? ", unmatched \(totals.unmatched)" : ""
        return HTTPAnswer(
            200,
            "accepted \(totals.accepted), duplicate \(totals.duplicate), resolved \(totals.resolved)\(others)\n"
                + totals.answers.map { $0 + "\n" }.joined()
        )
    }

    /// Accepts the recoveries that our own silences have kept Alertmanager from sending.
    func take(recoveries: [Alert]) async throws {
        self.metrics.alerts(.resolved, try await self.resolve(recoveries, among: self.monitors.map(\.current.watched)))
    }

    /// Applies recoveries to the store and the monitors.
    ///
    /// - Returns: The number of those that ended an alert which waited or had started a run.
    private func resolve(_ recoveries: [Alert], among runbooks: [[WatchedRunbook]]) async throws -> Int {
        let open = try await self.engine.openAlerts(for: recoveries)
        let bySubject = Dictionary(grouping: open) { $0.alert.subject }
        // Send resolutions to the monitor before the store, or it could start runs for alerts that the store has
        // closed. They are sent again below, which covers alerts that another request stores in between.
        let ended = recoveries.filter { $0.kind == .alert }
        if !ended.isEmpty {
            self.send(.resolved(ended, at: self.engine.clock.now))
        }
        var matches: [(recovery: Alert, firing: Engine.OpenAlert)] = []
        for batch in Self.batches(of: recoveries) {
            let resolved = try await self.engine.resolve(batch) { alert in
                zip(self.monitors, runbooks).flatMap { monitor, watched in
                    watched.filter { $0.trigger(for: alert) != nil }.map { ($0.plan.runbook, monitor.scope) }
                }
            }
            if !resolved.isEmpty {
                self.send(.resolved(resolved, at: self.engine.clock.now))
            }
            for recovery in resolved {
                let candidates = recovery.kind == .webhook ? open : bySubject[recovery.subject] ?? []
                matches += candidates.filter { self.isRecovery(recovery, of: $0, among: runbooks) }.map {
                    (recovery, $0)
                }
            }
        }
        // The sender repeats a recovery only until it gets an answer.
        for monitor in self.monitors where !recoveries.isEmpty {
            await monitor.flushProblems()
        }
        var counted: Set<Alert> = []
        for batch in Self.batches(of: matches) {
            let areNew = try await self.engine.markRecovered(batch.map(\.firing))
            counted.formUnion(zip(batch, areNew).filter(\.1).map(\.0.recovery))
        }
        return counted.count
    }

    private func isRecovery(_ alert: Alert, of firing: Engine.OpenAlert, among runbooks: [[WatchedRunbook]]) -> Bool {
        let watched = self.monitors.firstIndex { $0.scope == firing.scope }.map { runbooks[$0] }
        return watched?.first { $0.plan.runbook == firing.runbook }?.isRecovery(alert, of: firing.alert)
            ?? (firing.alert.subject == alert.subject && alert.ends(incidentStart: firing.alert.began))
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
