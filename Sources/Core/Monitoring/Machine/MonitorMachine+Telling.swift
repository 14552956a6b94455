// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Sends and rate-limits notifications.
extension MonitorMachine {
    mutating func tell(
        _ severity: Severity,
        _ runbook: String?,
        _ message: String,
        _ weight: NotificationRateLimiter.Weight? = nil,
        on topic: String? = nil
    ) {
        let weight = weight ?? (severity == .critical ? .critical : .usual)
        var notice = MonitorNotice(severity: severity, runbook: runbook, message: message)
        guard let message = self.voice.say(message, weight, on: topic, at: self.now) else {
            self.effects.append(.note(.untold(notice)))
            return
        }
        notice.message = message
        self.effects.append(.tell(notice))
    }

    /// Notifies operators when a wait begins, and reminds them if it is long and has no known end.
    ///
    /// Call it before recording the decision.
    mutating func tellThatItWaits(_ runbook: WatchedRunbook, _ message: String, until end: Instant?) {
        let isNew = self.decisions[runbook.name]?.kind != .held
        if self.tellings.waits(runbook.name, isNew: isNew, isOpen: end == nil, at: self.now) {
            self.tell(runbook.plan.severity, runbook.name, message, .decision, on: "\(runbook.name) waits")
        }
    }

    mutating func tellThatItIsRefused(_ runbook: WatchedRunbook, _ reason: String, _ why: String) {
        self.tell(
            .critical,
            runbook.name,
            "'\(runbook.name)' was not started: \(why). \(self.troubles(of: runbook))Trigger: \(reason)",
            .decision,
            on: "\(runbook.name) is refused"
        )
    }

    /// The maximum number of runbooks whose reasons are listed individually.
    private static let silencesShown = 5

    /// Notifies operators of triggers that have been unknown for longer than their hold time.
    ///
    /// An unknown trigger starts no run, but may be caused by the outage that it should detect. One cause often affects
    /// several runbooks, so they share one message. No message is sent if most nodes are unknown or a node is flapping,
    /// because those have their own notifications.
    mutating func tellWhatCannotBeTold() {
        let isDue = self.runbooks.indices.contains { index in
            self.runbooks[index].silences.dueAt.map { $0 <= self.now } ?? false && self.mayTell(self.runbooks[index])
        }
        guard isDue, !self.wasBlind else {
            return
        }
        var texts: [String] = []
        var severity = Severity.info
        for index in self.runbooks.indices {
            let runbook = self.runbooks[index]
            guard let silence = runbook.silence, self.mayTell(runbook) else {
                continue
            }
            let span = self.now.elapsed(since: silence.since).rounded
            texts.append("'\(runbook.name)' ('\(silence.condition)' has been unknown for \(span): \(silence.reason))")
            severity = runbook.plan.severity.rank < severity.rank ? runbook.plan.severity : severity
            self.runbooks[index].silences.tell()
            self.tellings.toldOfSilence(runbook.name, at: self.now)
        }
        let more = texts.count > Self.silencesShown ? " and \(texts.count - Self.silencesShown) more" : ""
        let list = texts.prefix(Self.silencesShown).joined(separator: ", ")
        self.tell(
            severity,
            nil,
            "These runbooks cannot start because their triggers cannot be evaluated: \(list)\(more)."
        )
    }

    private func mayTell(_ runbook: WatchedRunbook) -> Bool {
        self.tellings.mayTellOfSilence(runbook.name, at: self.now)
            && self.flaps.flapping.isDisjoint(with: runbook.scope)
    }

    mutating func sayWhetherWeSee() {
        let isBlind = GuardRails.isBlind(self.health, of: self.schedule.nodes.count)
        guard isBlind != self.wasBlind else {
            return
        }
        self.wasBlind = isBlind
        if isBlind {
            let unseen = self.health.count(.unknown)
            self.effects.append(.note(.blind(unseen: unseen, of: self.schedule.nodes.count)))
            self.tell(
                .critical,
                nil,
                "\(unseen) of \(self.schedule.nodes.count) nodes are unreachable. Selfheal's own network "
                    + "connection may be the cause, so no run starts until more nodes respond."
            )
        } else {
            self.effects.append(.note(.sighted))
            self.tell(.info, nil, "More than half of the nodes are reachable again.")
        }
    }
}
