// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Sends and rate-limits notifications.
extension MonitorMachine {
    mutating func notify(
        _ severity: Severity,
        _ runbook: String?,
        _ message: String,
        _ weight: NotificationRateLimiter.Weight? = nil,
        on topic: String? = nil,
        incident: String? = nil
    ) {
        let weight = weight ?? (severity == .critical ? .critical : .usual)
        var notice = MonitorNotice(severity: severity, runbook: runbook, message: message, incident: incident)
        guard let message = self.rateLimiter.admitNotice(message, weight, on: topic, at: self.now) else {
            self.effects.append(.note(.notificationSuppressed(notice)))
            return
        }
        notice.message = message
        self.effects.append(.notify(notice))
    }

    /// Notifies operators when a wait begins, and reminds them if it is long and has no known end.
    ///
    /// Call it before recording the decision.
    mutating func notifyOfWait(_ runbook: WatchedRunbook, _ message: String, until end: Instant?) {
        let isNew = self.decisions[runbook.name]?.kind != .held
        if self.reminders.waits(runbook.name, isNew: isNew, isOpen: end == nil, at: self.now) {
            self.notify(runbook.plan.severity, runbook.name, message, .decision, on: "\(runbook.name) waits")
        }
    }

    mutating func notifyOfRefusal(_ runbook: WatchedRunbook, _ reason: String, _ why: String) {
        self.notify(
            .critical,
            runbook.name,
            "'\(runbook.name)' was not started: \(why). \(self.troubles(of: runbook))Trigger: \(reason)",
            .decision,
            on: "\(runbook.name) is refused"
        )
    }

    /// The maximum number of runbooks whose reasons are listed individually.
    private static let maxUnknownListed = 5

    /// Notifies operators of triggers that have been unknown for longer than their hold time.
    ///
    /// An unknown trigger starts no run, but may be caused by the outage that it should detect. One cause often affects
    /// several runbooks, so they share one message. No message is sent if most nodes are unknown or a node is flapping,
    /// because those have their own notifications.
    mutating func notifyOfUnknownTriggers() {
        let isDue = self.runbooks.indices.contains { index in
            self.runbooks[index].silences.dueAt.map { $0 <= self.now } ?? false && self.mayNotify(self.runbooks[index])
        }
        guard isDue, !self.wasConnectivitySuspect else {
            return
        }
        var texts: [String] = []
        var severity = Severity.info
        for index in self.runbooks.indices {
            let runbook = self.runbooks[index]
            guard let silence = runbook.silence, self.mayNotify(runbook) else {
                continue
            }
            let span = self.now.elapsed(since: silence.since).rounded
            texts.append("'\(runbook.name)' (unknown for \(span): \(silence.reason))")
            severity = runbook.plan.severity.rank < severity.rank ? runbook.plan.severity : severity
            self.runbooks[index].silences.notify()
            self.reminders.notifiedOfUnknown(runbook.name, at: self.now)
        }
        let more = texts.count > Self.maxUnknownListed ? " and \(texts.count - Self.maxUnknownListed) more" : ""
        let list = texts.prefix(Self.maxUnknownListed).joined(separator: ", ")
        self.notify(
            severity,
            nil,
            "These runbooks cannot start because their triggers cannot be evaluated: \(list)\(more)."
        )
    }

    private func mayNotify(_ runbook: WatchedRunbook) -> Bool {
        self.reminders.mayNotifyOfUnknown(runbook.name, at: self.now)
            && self.flaps.flapping.isDisjoint(with: runbook.scope)
    }

    /// Notifies a run, once, that its condition is no longer true.
    ///
    /// The run continues, because its own probes decide whether it is still needed.
    mutating func notifyOfResolvedTriggers() {
        for index in self.runs.indices
        where self.runs[index].ended == nil && self.runs[index].isForCondition && !self.runs[index].wasNotified {
            let run = self.runs[index]
            guard let runbook = self.runbooks.first(where: { $0.name == run.runbook }),
                let over = runbook.end(of: run.subject)
            else {
                continue
            }
            self.runs[index].wasNotified = true
            self.effects.append(.note(.cleared(run.run, over)))
        }
    }

    mutating func logConnectivity() {
        let isConnectivitySuspect = GuardRails.isConnectivitySuspect(self.health, of: self.schedule.nodes.count)
        guard isConnectivitySuspect != self.wasConnectivitySuspect else {
            return
        }
        self.wasConnectivitySuspect = isConnectivitySuspect
        guard !self.isPassive else {
            return
        }
        if isConnectivitySuspect {
            let unseen = self.health.count(.unknown)
            self.effects.append(.note(.blind(unseen: unseen, of: self.schedule.nodes.count)))
            self.notify(
                .critical,
                nil,
                "\(unseen) of \(self.schedule.nodes.count) nodes are unreachable. Selfheal's own network "
                    + "connection may be the cause, so no run starts until more nodes respond.",
                incident: MonitorNotice.connectivity
            )
        } else {
            self.effects.append(.note(.sighted))
            self.notify(
                .info,
                nil,
                "More than half of the nodes are reachable again.",
                incident: MonitorNotice.connectivity
            )
        }
    }
}
