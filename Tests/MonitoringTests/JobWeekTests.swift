// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Plays a week of five schedules on 30 nodes in one datacenter, with the default limits.
@Suite struct JobWeekTests {
    /// The schedule of each job, and the number of its times in the week.
    private static let jobs = [
        "prune": ("0 * * * *", 168), "export": ("0 */2 * * *", 84), "renew": ("0 */6 * * *", 28),
        "backup": ("0 3 * * *", 7), "rotate": ("0 3 * * sun", 1),
    ]

    private struct Week {
        let plans: [Plan]
        var inventory = MonitorFixture.inventory(nodes: 30)
        let settings = MonitorFixture.settings { ($0.every, $0.downAfter, $0.upAfter) = (.minutes(15), 1, 1) }
        var watching: MonitorFixture
        var claims = NodeClaims()
        var runs: [KnownRun] = []
        /// The launches of the present daemon that have ended.
        var endedCount = 0
        var closed: [ClosedProblem] = []
        var notices: [IncidentNotice] = []
        /// The commands of each job.
        var commands: [String: [Action]] = [:]

        init() throws {
            let heal = """
                runbook: heal
                parameters: { node: { type: node } }
                targets: { all: { role: node } }
                triggers: [{ for_each: { as: n, in: all }, condition: "n.health == 'down'", parameters: { node: n.name } }]
                autonomy: automatic
                steps: [{ run: { targets: parameters.node, command: [boot], effect: restarts } }]
                """
            let jobs = JobWeekTests.jobs.sorted { $0.key < $1.key }.map { name, job in
                """
                runbook: \(name)
                targets: { all: { role: node } }
                triggers: [{ cron: "\(job.0)" }]
                autonomy: automatic
                steps: [{ run: { targets: all, command: [work], effect: changes } }]
                """
            }
            self.plans = try (jobs + [heal]).map { try PlanFixture.plan($0) }
            for index in self.inventory.nodes.indices {
                self.inventory.nodes[index].datacenter = "east"
            }
            self.watching = MonitorFixture(self.plans, inventory: self.inventory, settings: self.settings)
        }

        private static func commands(of binding: RunBinding, at now: Instant) throws -> [Action] {
            var machine = RunMachine(binding: binding, hasObligations: false)
            var (effects, acts) = (try machine.handle(.started(at: now)), [Action]())
            while let effect = effects.popLast() {
                guard case .act(let act) = effect else { continue }
                acts.append(act)
                _ = try machine.handle(.began(act.effect, at: now))
                effects += try machine.handle(.ended(act.effect, CommandReport(.exited(status: 0)), at: now))
            }
            return acts
        }

        /// Passes the commands of the unfinished runs through the rules, and ends the runs.
        mutating func endRuns(failing: Bool) throws {
            while self.endedCount < self.watching.launches.count {
                let (launch, now) = (self.watching.launches[self.endedCount], self.watching.now)
                let name = launch.plan.runbook
                var run = try #require(self.watching.machine.unended(of: name).first)
                var binding = RunBinding(
                    run: run.run,
                    plan: launch.plan,
                    parameters: launch.parameters,
                    inventory: self.inventory,
                    requestedBy: "selfheal"
                )
                binding.isJob = run.isJob
                let acts = try self.commands[name] ?? Self.commands(of: binding, at: now)
                self.commands[name] = run.isJob ? acts : nil
                #expect(!launch.plan.hasEntryGate && acts.count == (run.isJob ? 30 : 1))
                var admission = Admission(binding, isUnattended: true, panicThreshold: 40)
                for act in acts {
                    var ticket = self.claims.announce(act, in: self.inventory, at: now)
                    let evidence = Admission.Evidence(now: now, limits: self.settings.touch, observations: nil)
                    let obstacle = admission.admit(&ticket, given: evidence, records: &self.claims)
                    try #require(obstacle?.reason == nil)
                    admission.finish(ticket, wasSent: true, at: now, records: &self.claims)
                }
                let outcome: RunOutcome = failing && run.isJob ? .failed : .succeeded
                (run.ended, run.outcome) = (now, outcome)
                self.runs.append(run)
                self.endedCount += 1
                self.watching.machine.lastChanges = self.claims.lastChanges
                self.watching.end(self.runs.count, outcome, hasActed: true)
            }
        }

        mutating func restart(after gap: Milliseconds) {
            let old = self.watching
            self.closed += old.closed
            self.notices += old.notices
            self.endedCount = 0
            self.watching = MonitorFixture(
                self.plans,
                inventory: self.inventory,
                settings: self.settings,
                runs: self.runs,
                freeze: old.machine.freeze,
                watchedUntil: old.now,
                problems: old.problems,
                records: old.records,
                earlierRuns: self.runs.count,
                at: old.now + gap
            )
        }
    }

    @Test func `every due time runs or is reported, no one is asked, and no repair waits`() throws {
        var week = try Week()
        for hour in Int64(1)...168 {
            let due = Instant(milliseconds: 0) + .minutes(60 * hour)
            guard week.watching.now < due else { continue }
            week.watching.wait(due.elapsed(since: week.watching.now))
            if hour % 24 == 12 {
                // The node fails while three jobs are running.
                let node = NodeName("n\(hour / 12)")
                week.watching.send(
                    .healthChecked([ProbeReport(target: node, facts: ["serving": .bool(false)])], at: due)
                )
                #expect(week.watching.launches.last?.parameters == ["node": .string(node.text)])
                week.watching.send(
                    .healthChecked([ProbeReport(target: node, facts: ["serving": .bool(true)])], at: due)
                )
            }
            try week.endRuns(failing: (14...20).contains(hour) || hour % 17 == 0)
            week.watching.wait(.minutes(10))
            let now = week.watching.now
            switch hour {
            case 25:
                week.watching.send(
                    .holdsChanged(
                        [Hold(nodes: ["n30"], by: "ada", reason: "disk", since: now, until: now + .minutes(600))],
                        at: now
                    )
                )
            case 29: week.watching.send(.holdsChanged([], at: now))
            case 73: week.watching.send(.froze(Freeze(by: "ada", because: "audit", since: now), at: now))
            case 79: week.watching.send(.thawed(by: "ada", at: now))
            case 16, 76: week.restart(after: .seconds(5))
            case 121: week.restart(after: .minutes(180))
            default: break
            }
        }
        let open = try #require(week.watching.problems?.problems).map(ClosedProblem.init)
        #expect(open.map(\.summary) == ["job 'rotate'"])
        for (name, job) in Self.jobs {
            let dropped = (week.closed + week.watching.closed + open).filter { $0.runbook == name }.compactMap(
                \.drops?.count
            ).reduce(0, +)
            #expect(week.runs.count { $0.runbook == name } + dropped == job.1, "\(name)")
            #expect((week.notices + week.watching.notices).contains { $0.runbook == name })
        }
        let reasons = (week.notices + week.watching.notices).filter { $0.runbook == "backup" }.map(\.message)
        #expect(
            reasons.count == 3
                && zip(reasons, ["n30 is held", "frozen by ada", "was not running"]).allSatisfy { $0.contains($1) }
        )
    }
}
