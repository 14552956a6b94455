// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import CronCalendar
import Monitoring
import RunPlan
package import RunVocabulary
import WatchSettings

/// Adds blind and optional monitors, a maintenance window, and restarts of the daemon at chosen moments.
///
/// 5. A restart permits no change that was forbidden, and loses no page.
extension History {
    mutating func planObscurity() {
        var disk = NodeMonitor(name: "disk", probe: .tcp(port: "ssh"))
        disk.symptoms = CELExpression.parse("false").0.map {
            [Symptom(name: "disk_full", value: Expression($0, place: Place(line: 1, column: 1)))]
        }
        for index in self.inventory.nodes.indices {
            self.inventory.nodes[index].symptomMonitors = [disk]
            self.inventory.nodes[index].monitors = [
                NodeMonitor(name: "port", probe: .tcp(port: "app")),
                NodeMonitor(name: "metrics", probe: .tcp(port: "metrics"), isOptional: true),
            ]
        }
        // Only the record of a node then makes a second repair ask.
        (self.settings.startsBeforeAsking, self.settings.startsBeforeRefusing) = (100, 100)
        (self.settings.failuresBeforeHolding, self.settings.breakerWindow) = (100, .minutes(60))

        let (minute, length) = (
            Int64(1 + self.number(below: 12)), Milliseconds.minutes(Int64(2 + self.number(below: 6)))
        )
        if self.chance(60), let schedule = try? CronSchedule("\(minute) 0 * * *") {
            self.truth.window = self.now + .minutes(minute)..<self.now + .minutes(minute) + length
            self.settings.maintenance =
                self.fault == .ignoresWindows ? [] : [MaintenanceWindow(times: .recurring(schedule, lasts: length))]
        }
        let start = self.span(upTo: .minutes(10))
        for node in Site.nodes where self.chance(30) {
            self.schedule(.blind(node, true), after: start)
            self.schedule(.blind(node, false), after: start + self.span(upTo: .minutes(40)))
        }
        let node = self.pick(Site.webServers)
        for minute in [18, 25] as [Int64] {
            self.schedule(
                .fail(node, .crashed, for: .minutes(3)),
                after: .minutes(minute) + self.span(upTo: .minutes(1))
            )
        }
    }

    /// Restarts the daemon shortly before a moment; the repair of a failure that begins then must ask.
    package mutating func insertRestart(before moment: Instant) {
        self.schedule(.crash(for: .seconds(2)), after: Milliseconds(moment.milliseconds - 5_000))
        self.forbiddenRepair = moment
    }

    mutating func setBlindness(of node: NodeName, _ isBlind: Bool) {
        self.note("\(node) \(isBlind ? "refuses" : "accepts") the key")
        self.truth.blindSince[node] = isBlind ? self.now : nil
    }

    mutating func checkStart(_ launch: Launch, by monitor: MonitorMachine) {
        if self.truth.window?.contains(self.now) == true {
            self.violation = "'\(launch.plan.runbook)' starts in the maintenance window"
        }
        guard let node = launch.parameters["node"]?.text, let since = self.truth.failedSince(NodeName(node)) else {
            return
        }
        if !launch.plan.hasEntryGate, since == self.forbiddenRepair {
            self.violation = "\(node) is repaired without the approval that it needed without the restart"
        } else if monitor.decision(on: launch.plan.runbook)?.reason.contains("\(node) also failed") == true {
            self.relapses.append(since)
        }
    }

    mutating func checkBlindness() {
        guard self.world == .obscured, self.daemon != nil else {
            return
        }
        let pages = self.pager.open.values.joined()
        if let node = self.deadlines.overdueBlindness(self.truth, at: self.now),
            !pages.contains(where: { $0.isCritical && $0.text.contains("refused the key") })
        {
            self.violation = "\(node) cannot be read, and that is not paged"
        } else if let page = pages.first(where: { $0.text.contains("'metrics'") }) {
            self.violation = "an optional monitor pages: \(page.text)"
        }
    }

    /// Returns the reason that a page about blind monitors must stay open; a node that fails has its own outage.
    func lastingBlindness(of page: Pager.Page) -> String? {
        page.named.first { name in
            self.truth.blindSince[NodeName(name)] != nil && self.truth.troubledSince(name) == nil
                && self.truth.endedAt[name].map { page.at < $0 + .minutes(3) } != true
        }.map { "\($0) still cannot be read" }
    }
}
