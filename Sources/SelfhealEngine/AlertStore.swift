// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ClusterWatch
package import RunJournal
package import RunPlan
package import RunVocabulary
import SelfhealConfiguration
import WorldAdapters

/// What was sent to us, on disk.
extension Engine {
    /// Makes alerts durable, each for the runbook that it asks for; those that were taken before are left out.
    ///
    /// `beforeFlush` hears of them a flush earlier, and must not wait. What is begun for them from there on is on disk together with them or not at all, and
    /// the flush waits for it; whatever is not begun at once must be given to ``leaveWaiting(_:)``.
    package func take(
        _ alerts: [(runbook: String, alert: Alert)],
        beforeFlush: (@Sendable ([AcceptedAlert]) -> Void)? = nil
    ) async throws -> [AcceptedAlert] {
        let now = self.clock.now
        let rows = alerts.map { runbook, alert in
            AlertRow(
                runbook: runbook,
                subject: alert.subject,
                began: alert.began,
                at: now.milliseconds,
                body: alert.stored.text,
                delivery: alert.delivery
            )
        }
        let accepted = { @Sendable (numbers: [Int64?]) -> [AcceptedAlert] in
            zip(numbers, alerts).compactMap { number, wanted in
                number.map { AcceptedAlert(number: $0, runbook: wanted.runbook, alert: wanted.alert, at: now) }
            }
        }
        guard let beforeFlush else {
            return accepted(try await self.store.takeAlerts(rows))
        }
        return accepted(try await self.store.takeAlerts(rows) { beforeFlush(accepted($0)) })
    }

    /// Nothing is begun for these alerts yet, and nobody need wait for it.
    package func leaveWaiting(_ alerts: [AcceptedAlert]) {
        self.store.leaveUnanswered(alerts.map(\.number))
    }

    /// Alerts without an answer; what an earlier version wrote and this one cannot read is answered.
    package func waitingAlerts() async throws -> [AcceptedAlert] {
        var accepted: [AcceptedAlert] = []
        for waiting in try await self.store.waitingAlerts() {
            guard let alert = AcceptedAlert(waiting) else {
                try await self.answer([waiting.number], "it cannot be read")
                continue
            }
            accepted.append(alert)
        }
        return accepted
    }

    /// Alerts with an answer on which it depends what these plans make of the next one, beside those that wait.
    package func countedAlerts(for plans: [Plan], beside waiting: [AcceptedAlert]) async throws -> [AcceptedAlert] {
        var counted: [AcceptedAlert] = []
        for plan in plans {
            guard let span = plan.alertMemory else {
                continue
            }
            let oldest = waiting.filter { $0.runbook == plan.runbook }.map(\.at).min() ?? self.clock.now
            // A count begins anew each time that it is full, and where that was shows only from the beginning.
            let isCounted = plan.alerts?.contains { $0.times != nil } ?? false
            let since = isCounted ? 0 : oldest.milliseconds - span.count
            let answered = try await self.store.answeredAlerts(of: plan.runbook, since: since)
            counted += answered.compactMap(AcceptedAlert.init)
        }
        return counted
    }

    /// What the alerts were about that runs answer, by the run: the alert itself, and what these plans make of it.
    func answeredAlerts(of plans: [Plan]) async throws -> [String: (subject: String, concern: String?)] {
        try await self.store.alertsOfRuns().mapValues { row in
            guard let alert = Alert(stored: row), let plan = plans.first(where: { $0.runbook == row.runbook }) else {
                return (row.subject, nil)
            }
            return (row.subject, plan.alerts?.first(where: alert.fits).flatMap { alert.concern(for: $0, of: plan) })
        }
    }

    package func answer(_ alerts: [Int64], _ text: String) async throws {
        try await self.store.answerAlerts(alerts, text)
    }

    /// Answers what these alerts end; should word of their beginning come after this, the runbooks that it asks for know it already.
    ///
    /// - Returns: those that are news: a webhook that is delivered again says nothing of what began since.
    package func resolve(_ alerts: [Alert], for runbooks: (Alert) -> [String]) async throws -> [Alert] {
        guard !alerts.isEmpty else {
            return []
        }
        let now = self.clock.now.milliseconds
        let ends = alerts.map { alert in
            let row = { AlertRow(runbook: $0, subject: alert.subject, began: alert.began, at: now, body: "{}") }
            let known = alert.kind == .alert && !alert.began.isEmpty ? runbooks(alert).map(row) : []
            var delivery = alert.kind == .webhook ? row("-") : nil
            delivery?.delivery = alert.name
            return AlertEnd(subject: alert.subject, known: known, delivery: delivery) { alert.ends(whatBegan: $0) }
        }
        let areNew = try await self.store.resolveAlerts(ends, "over before anything was begun for it")
        return zip(alerts, areNew).filter(\.1).map(\.0)
    }

    /// Takes one step in forgetting old runs, as the configuration says; says which are gone, and whether there is more to do.
    package func forgetSomeRuns() async throws -> ForgettingSlice {
        let retention = self.configuration.watch.retention
        guard retention.isAnything else {
            return ForgettingSlice(isDone: true)
        }
        let now = self.clock.now.milliseconds
        return try await self.store.forgetSomeRuns(
            ForgettingRule(
                endedBefore: now - Retention.least.count,
                olderThan: retention.age.map { now - $0.count },
                keeping: retention.runs
            )
        )
    }

    /// Forgets what was answered long ago.
    package func forgetAlerts(olderThan age: Milliseconds) async throws {
        try await self.store.forgetAlerts(before: self.clock.now.milliseconds - age.count)
    }
}

extension AcceptedAlert {
    /// Nothing if it cannot be read.
    fileprivate init?(_ stored: StoredAlert) {
        guard let alert = Alert(stored: stored.row) else {
            return nil
        }
        self.init(
            number: stored.number,
            runbook: stored.row.runbook,
            alert: alert,
            at: Instant(milliseconds: stored.row.at)
        )
    }
}

extension Alert {
    fileprivate var stored: JSON {
        .object([
            JSONMember("kind", .string(self.kind.rawValue)), JSONMember("name", .string(self.name)),
            JSONMember("labels", .object(self.labels.map { JSONMember($0.name, .string($0.value)) })),
        ])
    }

    fileprivate init?(stored row: AlertRow) {
        guard
            let json = try? JSON(parsing: row.body), let kind = json["kind"]?.stringValue.flatMap(PlanAlert.Kind.init),
            let name = json["name"]?.stringValue, let members = json["labels"]?.members
        else {
            return nil
        }
        let labels = members.compactMap { member in member.value.stringValue.map { (member.name, $0) } }
        self.init(
            kind: kind,
            name: name,
            labels: Dictionary(labels) { first, _ in first },
            isFiring: true,
            began: row.began
        )
    }
}
