// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import ProblemTracking
import RunCore
package import RunPlan
package import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import SystemIO
import WatchSettings

/// Persists incoming alerts.
extension Engine {
    /// Persists alerts, each for the runbook that it triggers, and omits duplicates.
    ///
    /// `beforeFlush` receives them before the flush and must not block. A run that is then started for an alert becomes
    /// durable together with it, and the flush waits for that. Pass the alerts that start nothing at once to
    /// ``leaveWaiting(_:)``.
    package func take(
        _ alerts: [(runbook: String, alert: Alert)],
        in scope: MonitorScope = .main,
        beforeFlush: (@Sendable ([AcceptedAlert]) -> Void)? = nil
    ) async throws -> [AcceptedAlert] {
        let now = self.clock.now
        let rows = alerts.map { $0.alert.row(for: scope.stored($0.runbook), at: now) }
        let accepted = { @Sendable (numbers: [Int64?]) -> [AcceptedAlert] in
            zip(numbers, alerts).compactMap { number, wanted in
                number.map { AcceptedAlert(number: $0, runbook: wanted.runbook, alert: wanted.alert, at: now) }
            }
        }
        guard let beforeFlush else {
            return accepted(try await self.store.acceptAlerts(rows, beforeFlush: nil))
        }
        return accepted(try await self.store.acceptAlerts(rows) { beforeFlush(accepted($0)) })
    }

    /// Says for each alert whether it was accepted before for its runbook.
    package func hasAccepted(
        _ alerts: [(runbook: String, alert: Alert)],
        in scope: MonitorScope = .main
    ) async throws -> [Bool] {
        let now = self.clock.now
        return try await self.store.hasAlerts(alerts.map { $0.alert.row(for: scope.stored($0.runbook), at: now) })
    }

    package func expire(_ alerts: [Int64]) async throws {
        try await self.store.expireAlerts(alerts)
    }

    /// Cancels a run that still waits for approval to start.
    package func withdraw(_ run: RunID, because reason: String) async throws {
        try await self.reaching(run) { target in
            if try await target.machine().awaitsStartApproval {
                _ = try await target.submit { .cancelRequested(by: Self.daemonName, because: reason, at: $0) }
            }
        }
    }

    /// Declares that no run starts for these alerts yet, so that the flush need not wait.
    package func leaveWaiting(_ alerts: [AcceptedAlert]) {
        self.store.leaveUnanswered(alerts.map(\.number))
    }

    /// Returns the unanswered alerts.
    ///
    /// Those that cannot be read are answered.
    package func waitingAlerts(in scope: MonitorScope = .main) async throws -> [AcceptedAlert] {
        var accepted: [AcceptedAlert] = []
        let configuration = self.configuration
        for waiting in try await self.store.waitingAlerts() {
            let owner = configuration.owner(ofStored: waiting.row.runbook)
            guard owner.scope == scope else {
                continue
            }
            guard let alert = AcceptedAlert(waiting, for: owner.name) else {
                try await self.answer([waiting.number], "it cannot be read")
                continue
            }
            accepted.append(alert)
        }
        return accepted
    }

    /// Returns the answered alerts that still affect these plans' occurrence counts and inhibit rules.
    package func countedAlerts(
        for plans: [Plan],
        beside waiting: [AcceptedAlert],
        in scope: MonitorScope = .main
    ) async throws -> [AcceptedAlert] {
        var counted: [AcceptedAlert] = []
        for plan in plans {
            guard let span = plan.alertMemory else {
                continue
            }
            let oldest = waiting.filter { $0.runbook == plan.runbook }.map(\.at).min() ?? self.clock.now
            // A count resets whenever it reaches its threshold, so it can be restored only from the beginning.
            let isCounted = plan.alerts?.contains { $0.times != nil } ?? false
            let since = isCounted ? 0 : oldest.milliseconds - span.count
            let answered = try await self.store.answeredAlerts(of: scope.stored(plan.runbook), since: since)
            counted += answered.compactMap { AcceptedAlert($0, for: plan.runbook) }
        }
        return counted
    }

    /// Returns the alert of each alert-triggered run, and the run subject that these plans derive from it.
    func answeredAlerts(
        of plans: [Plan],
        startingRuns runs: Set<String>,
        in scope: MonitorScope
    ) async throws -> [String: (alert: Alert?, concern: String?)] {
        let inventory = self.configuration.seen(by: scope).inventory
        let nodes = plans.map { NodeParameters(of: $0, in: inventory) }
        return try await self.store.alertsOfRuns().filter { runs.contains($0.key) }.mapValues { row in
            guard let alert = Alert(stored: row),
                let index = plans.firstIndex(where: { scope.stored($0.runbook) == row.runbook }),
                let trigger = plans[index].alerts?.first(where: alert.fits)
            else {
                return (Alert(stored: row), nil)
            }
            return (alert, alert.concern(for: trigger, of: plans[index], nodes: nodes[index]))
        }
    }

    package func answer(_ alerts: [Int64], _ text: String) async throws {
        try await self.store.answerAlerts(alerts, text)
    }

    /// An alert that a recovery may end.
    package struct OpenAlert: Sendable {
        package enum State: Sendable {
            case waiting(number: Int64)
            case started(run: String)
        }

        package let state: State
        package let runbook: String
        package let scope: MonitorScope
        package let alert: Alert
    }

    /// Returns the alerts that `recoveries` may end: those that wait, and those that started one of the latest runs.
    ///
    /// A webhook's recovery has other labels than the webhook, so no subject can be ruled out for it.
    package func openAlerts(for recoveries: [Alert]) async throws -> [OpenAlert] {
        guard !recoveries.isEmpty else {
            return []
        }
        let subjects = recoveries.contains { $0.kind == .webhook } ? nil : Set(recoveries.map(\.subject))
        var rows = try await self.store.waitingAlerts().map { (OpenAlert.State.waiting(number: $0.number), $0.row) }
        rows += try await self.store.alertsOfRuns().map { (OpenAlert.State.started(run: $0.key), $0.value) }
        let configuration = self.configuration
        return rows.filter { subjects?.contains($1.subject) ?? true }.compactMap { state, row in
            let owner = configuration.owner(ofStored: row.runbook)
            return Alert(stored: row).map {
                OpenAlert(state: state, runbook: owner.name, scope: owner.scope, alert: $0)
            }
        }
    }

    /// Records that these alerts have recovered, and says for each whether that is new.
    package func markRecovered(_ alerts: [OpenAlert]) async throws -> [Bool] {
        let now = self.clock.now.milliseconds
        var ends: [AlertEnd] = []
        var waiting: [Int64] = []
        for alert in alerts {
            var marker: AlertRow?
            switch alert.state {
            case .waiting(let number): waiting.append(number)
            case .started(let run):
                // The alert's own row says which run it started, so the recovery is kept like a delivery. No webhook has
                // a space in its name.
                marker = AlertRow(runbook: "-", subject: "recovery", began: run, at: now, body: "{}")
                marker?.delivery = "of recovery"
            }
            ends.append(AlertEnd(subject: "recovery", delivery: marker) { _ in false })
        }
        if !waiting.isEmpty {
            try await self.answer(waiting, Self.resolvedAnswer)
        }
        return try await self.store.resolveAlerts(ends, Self.resolvedAnswer)
    }

    /// Answers the waiting alerts that these resolve, and makes a firing notification that arrives later count as a
    /// duplicate.
    ///
    /// - Returns: The new resolutions. A redelivered webhook does not resolve incidents that began since.
    package func resolve(
        _ alerts: [Alert],
        for runbooks: (Alert) -> [(runbook: String, scope: MonitorScope)]
    ) async throws -> [Alert] {
        guard !alerts.isEmpty else {
            return []
        }
        let now = self.clock.now.milliseconds
        let ends = alerts.map { alert in
            let names = runbooks(alert).map { $0.scope.stored($0.runbook) }
            let row = { AlertRow(runbook: $0, subject: alert.subject, began: alert.began, at: now, body: "{}") }
            let known = alert.kind == .alert && !alert.began.isEmpty ? names.map(row) : []
            var delivery = alert.kind == .webhook ? row("-") : nil
            delivery?.delivery = alert.name
            let reopens = alert.kind == .alert && alert.began.isEmpty ? names : []
            return AlertEnd(subject: alert.subject, known: known, delivery: delivery, reopens: reopens) {
                alert.ends(incidentStart: $0)
            }
        }
        let areNew = try await self.store.resolveAlerts(ends, Self.resolvedAnswer)
        return zip(alerts, areNew).filter(\.1).map(\.0)
    }

    /// The answer to an alert that resolved while it waited.
    private static let resolvedAnswer = "resolved before a run started"

    /// Performs one pruning step under the configured retention policy.
    package func pruneSomeRuns() async throws -> PruneResult {
        let retention = self.configuration.watch.retention
        guard retention.isEnabled else {
            return PruneResult(isDone: true)
        }
        let now = self.clock.now.milliseconds
        return try await self.store.pruneSomeRuns(
            RetentionPolicy(
                endedBefore: now - Retention.least.count,
                olderThan: retention.age.map { now - $0.count },
                keeping: retention.runs,
                sparing: try await self.runsStillNeeded()
            )
        )
    }

    /// Returns the runs of the open problems and of the holds, which an operator still has to read, retry or undo.
    private func runsStillNeeded() async throws -> Set<String> {
        var runs: [RunID] = []
        for scope in Set([.main] + self.configuration.monitorScopes) {
            runs +=
                try await self.problems(in: scope)?.problems.flatMap { $0.work.runs + $0.endedRuns.map(\.run) } ?? []
        }
        for key in [StateKeys.holds, StateKeys.drains] {
            runs += try await self.store.value(for: key)?.compactMap(\.run) ?? []
        }
        return Set(runs.map(\.text))
    }

    /// Prunes the answered alerts that are older than `age`.
    package func pruneAlerts(olderThan age: Milliseconds) async throws {
        try await self.store.pruneAlerts(before: self.clock.now.milliseconds - age.count)
    }
}

extension AcceptedAlert {
    /// Fails if the stored alert cannot be decoded.
    fileprivate init?(_ stored: StoredAlert, for runbook: String) {
        guard let alert = Alert(stored: stored.row) else {
            return nil
        }
        self.init(
            number: stored.number,
            runbook: runbook,
            alert: alert,
            at: Instant(milliseconds: stored.row.at)
        )
        let body = try? JSON(parsing: stored.row.body)
        self.lastSeen = Instant(milliseconds: body?["last_seen"]?.intValue ?? stored.row.at)
        self.alert.validFor = body?["valid_for"]?.intValue.map { Milliseconds($0) }
    }
}

extension Alert {
    fileprivate func row(for runbook: String, at moment: Instant) -> AlertRow {
        var body = [
            JSONMember("kind", .string(self.kind.rawValue)), JSONMember("name", .string(self.name)),
            JSONMember("labels", .object(self.labels.map { JSONMember($0.name, .string($0.value)) })),
        ]
        if self.kind == .alert {
            body.append(JSONMember("last_seen", .int(moment.milliseconds)))
        }
        if let validFor = self.validFor {
            body.append(JSONMember("valid_for", .int(validFor.count)))
        }
        var row = AlertRow(
            runbook: runbook,
            subject: self.subject,
            began: self.began,
            at: moment.milliseconds,
            body: JSON.object(body).text,
            delivery: self.delivery
        )
        row.isRepeated = self.kind == .alert
        return row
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
