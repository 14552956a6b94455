// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests what a change checks again after a delay.
@Suite struct DelayedChangeTests {
    private static let ensure = "  - { title: All serve, ensure: 'web.all(n, n.serving)' }\n"
    private static let gate =
        "  - { id: ask, approve: { message: Go?, from: ['role:sre'], timeout: 10m, on_timeout: refused } }\n"
    private static let stop = "  - { id: stop, run: { targets: first, service: web, do: stop } }\n"
    private static let install = "  - { id: install, run: { targets: first, command: [install], effect: changes } }\n"

    private static let dump = "  - { id: dump, run: { targets: first, command: [dump], effect: reads } }\n"

    private static func deferNext(in run: inout Transcript, by cause: PauseCause) throws {
        try run.send(.ended(try run.begin().effect, CommandReport(deferredBy: cause, reason: "wait"), at: run.now))
    }

    private static func started(_ steps: String, _ change: (inout RunBinding) -> Void = { _ in }) throws -> Transcript {
        var run = try Transcript.onFleet(steps, change)
        try run.start()
        try run.look()
        return run
    }

    @Test(arguments: [(PauseCause.freeze, Continuation.Kind.unfreeze), (.hold, .release), (.lock, .lock)])
    func `a guard is checked again after a pause, until an operator accepts the change`(
        cause: PauseCause,
        end: Continuation.Kind
    ) throws {
        var run = try Self.started(Self.ensure + Self.stop)
        try Self.deferNext(in: &run, by: cause)
        try run.unpause(end)
        #expect(
            try run.look(down: ["web2"]).isEmpty && run.machine.pause?.text.contains("'All serve' now fails") == true
        )
        #expect(try run.unpause(end).isEmpty && run.restart().isEmpty)
        try run.unpause()
        #expect(try run.look(down: ["web2"]) == ["act stop web on web1 #2"])
    }

    @Test(arguments: [Self.dump, Self.install], [true, false])
    func `a slow command and the engine's own outage are delays`(step: String, isOutage: Bool) throws {
        var run = try Self.started(Self.ensure + step + Self.stop)
        let act = try run.begin()
        _ = isOutage ? try run.restart(after: .minutes(1)) : try run.clock(after: .minutes(1))
        try run.ended(act, .exited(status: 0))
        #expect(try run.look(silent: ["web2"]).isEmpty && run.machine.pause?.text.contains("has no result") == true)
    }

    @Test(arguments: [(Milliseconds.seconds(5), true), (.minutes(5), false)])
    func `the guard of a called runbook is checked once it is no longer fresh`(wait: Milliseconds, isSent: Bool) throws
    {
        let plan = try Transcript(
            "runbook: job\ntargets: { first: { nodes: [web1] } }\nsteps:\n  - { id: look, call: { runbook: look.yaml } }\n"
                + Self.gate + Self.stop,
            calling: ["look.yaml": "runbook: look\ntargets: { web: { role: web } }\nsteps:\n" + Self.ensure]
        ).binding.plan
        var run = try Self.started(Self.stop) { $0.plan = plan }
        try run.clock(after: wait)
        try run.vote("bob")
        #expect(try run.look(down: ["web3"]) == (isSent ? ["act stop web on web1"] : []))
    }

    private static let probe = "  - { id: look, probe: { targets: first, ssh: { command: [check] } } }\n"
    private static let probed = "  - { title: It is idle, ensure: 'steps.look.results.all(r, r.exit_status == 0)' }\n"

    private static func exit(_ status: Int64) -> [NodeName: [String: Fact]] {
        ["web1": ["answered": .bool(true), "exit_status": .int(status)]]
    }

    @Test(arguments: [probed + gate, gate + probed], [0, 1])
    func `the probe of a guard is sent again after a delay`(steps: String, status: Int64) throws {
        var run = try Self.started(Self.probe + steps + Self.install)
        try run.probed(Self.exit(0))
        try run.clock(after: .minutes(5))
        try run.vote("bob")
        try run.look()
        #expect(try run.probed(Self.exit(status)) == (status == 0 ? ["act install on web1"] : []))
        #expect((run.machine.pause?.text.contains("'It is idle' now fails") ?? false) == (status != 0))
    }

    @Test(arguments: [true, false])
    func `a probe that the run's own change has altered is not held against it`(isOwnWork: Bool) throws {
        let second = Self.install.replacing("id: install", with: "id: again")
        var run = try Self.started(Self.probe + Self.probed + Self.install + Self.gate + second)
        try run.probed(Self.exit(0))
        try run.work()
        try run.probed(Self.exit(isOwnWork ? 1 : 0))
        try run.clock(after: .minutes(5))
        #expect(try run.vote("bob").contains("act install on web1") == isOwnWork)
        if !isOwnWork {
            #expect(try run.probed(Self.exit(1)).isEmpty && run.machine.pause != nil)
        }
    }

    @Test(arguments: ["  - pause: 5m\n", dump], [true, false])
    func `after a change, a guard over a probe counts again in any delay`(delay: String, isOwnWork: Bool) throws {
        let second = Self.install.replacing("id: install", with: "id: again")
        var run = try Self.started(Self.probe + Self.probed + Self.install + delay + second)
        try run.probed(Self.exit(0))
        try run.execute()
        let read = delay == Self.dump ? try run.begin() : nil
        try run.clock(after: .seconds(15))
        try run.probed(Self.exit(isOwnWork ? 1 : 0))
        try run.clock(after: .minutes(5))
        if let read {
            try run.ended(read, .exited(status: 0))
        }
        #expect(run.openLines.contains("act install on web1") == isOwnWork)
        if !isOwnWork {
            #expect(try run.probed(Self.exit(1)).isEmpty && run.machine.pause?.text.contains("now fails") == true)
        }
    }

    @Test(arguments: [0, 1])
    func `an outage during a change excuses no guard`(status: Int64) throws {
        let second = Self.install.replacing("id: install", with: "id: again")
        var run = try Self.started(Self.probe + Self.probed + Self.install + second)
        try run.probed(Self.exit(0))
        let act = try run.begin()
        try run.restart(after: .minutes(5))
        try run.ended(act, .exited(status: 0))
        try run.probed(Self.exit(status))
        #expect(run.acts.count == (status == 0 ? 2 : 1))
        #expect((run.machine.pause?.text.contains("'It is idle' now fails") == true) == (status != 0))
    }

    @Test func `a change that needs the monitors does not wait for the probe of a guard that it would not check`()
        throws
    {
        let other = Self.install.replacing("id: install", with: "id: other").replacing("first", with: "'web[2]'")
        var run = try Self.started(Self.probe + Self.probed + Self.install + "  - pause: 16s\n" + other + Self.stop)
        try run.probed(Self.exit(0))
        try run.work()
        try run.clock(after: .seconds(15))
        #expect(run.openLines.count == 1 && run.openLines[0].hasPrefix("probe"))
        try run.clock(after: .seconds(1))
        try run.look()
        #expect(run.acts.last?.target == "web3")
    }

    @Test(arguments: ["local: true", "targets: 'brokers[0]'"], ["changes", "starts"])
    func `a node that is lost during a slow change elsewhere holds up a takedown`(place: String, effect: String) throws
    {
        var run = try Self.started(
            Self.ensure + "  - run: { \(place), command: [slow], effect: \(effect) }\n" + Self.stop
        )
        let act = try run.begin()
        try run.clock(after: .minutes(5))
        try run.ended(act, .exited(status: 0))
        try run.keepLooking(down: ["web2"])
        #expect(run.acts.count == 1 && run.machine.pause?.text.contains("'All serve' now fails") == true)
    }

    @Test func `a slow change elsewhere does not excuse a guard over a probe`() throws {
        let slow = "  - run: { targets: 'brokers[0]', command: [slow], effect: changes }\n"
        var run = try Self.started(Self.probe + Self.probed + slow + Self.stop)
        try run.probed(Self.exit(0))
        try run.look()
        let act = try run.begin()
        try run.clock(after: .minutes(5))
        try run.ended(act, .exited(status: 0))
        try run.look()
        try run.probed(Self.exit(1))
        #expect(run.acts.count == 1 && run.machine.pause?.text.contains("'It is idle' now fails") == true)
    }

    @Test func `a target of a guard's probe that is lost after a change elsewhere holds up a takedown`() throws {
        let probe = Self.probe.replacing("first", with: "web")
        var run = try Self.started(probe + Self.probed + Self.install + "  - pause: 5m\n" + Self.stop)
        let idle: [String: Fact] = ["answered": .bool(true), "exit_status": .int(0)]
        try run.probed(["web1": idle, "web2": idle, "web3": idle])
        try run.look()
        try run.execute()
        try run.clock(after: .seconds(15))
        try run.look()
        try run.probed(["web1": idle, "web3": idle])
        try run.clock(after: .minutes(5))
        try run.look()
        try run.probed(["web1": idle, "web3": idle])
        #expect(run.acts.count == 1 && run.machine.pause?.text.contains("the check 'It is idle' now") == true)
    }

    @Test func `an outage just after a change excuses no guard`() throws {
        let local = "  - run: { local: true, command: [prepare], effect: changes }\n"
        var run = try Self.started(Self.ensure + local + "  - pause: 30s\n" + Self.install)
        try run.work()
        try run.restart(after: .minutes(5))
        try run.keepLooking(down: ["web2"])
        #expect(run.acts.count == 1 && run.machine.pause?.text.contains("'All serve' now fails") == true)
    }

    @Test func `a node that the run has drained leaves the guard`() throws {
        let drain = "  - run: { local: true, command: [drain], effect: changes, drains: first }\n"
        var run = try Self.started(Self.ensure + drain + "  - pause: 5m\n" + Self.stop)
        try run.work()
        try run.clock(after: .seconds(15))
        try run.look()
        #expect(try run.keepLooking(down: ["web1"]) == ["act stop web on web1"])
    }

    @Test func `a change between a probe and its guard does not end the guard`() throws {
        let second = Self.install.replacing("id: install", with: "id: again")
        var run = try Self.started(Self.probe + Self.install + Self.probed + Self.gate + second)
        try run.probed(Self.exit(0))
        try run.work()
        try run.probed(Self.exit(0))
        try run.clock(after: .minutes(5))
        try run.vote("bob")
        #expect(try run.probed(Self.exit(1)).isEmpty && run.machine.pause != nil)
    }

    /// Returns a run whose guard has compared the probe `look` with a second one, and whose approval has taken minutes.
    private static func comparing(with command: String, by comparison: String) throws -> Transcript {
        let second = "  - { id: other, probe: { targets: first, ssh: { command: [\(command)] } } }\n"
        let condition = comparison.replacing("A", with: "steps.look.results[0].exit_status")
            .replacing("B", with: "steps.other.results[0].exit_status")
        var run = try Self.started(Self.probe + second + "  - ensure: '\(condition)'\n" + Self.gate + Self.install)
        try run.probed(Self.exit(0))
        try run.probed(Self.exit(0))
        try run.clock(after: .minutes(5))
        try run.vote("bob")
        return run
    }

    @Test(arguments: [("A == B", true), ("A == 0 || B == 0", false)])
    func `a guard over two probes is judged by both new answers`(comparison: String, holds: Bool) throws {
        var run = try Self.comparing(with: "compare", by: comparison)
        try run.look()
        try run.probed(Self.exit(7))
        #expect(try run.probed(Self.exit(7)) == (holds ? ["act install on web1"] : []))
    }

    @Test func `a rate is not measured again`() throws {
        var run = try Self.comparing(with: "check", by: "B - A < 5")
        try run.look()
        #expect(run.openLines == ["act install on web1"])
    }

    @Test(arguments: [true, false])
    func `a guard that the run's own change has made false does not count`(isOwnWork: Bool) throws {
        var run = try Self.started(Self.ensure + Self.install + Self.gate + Self.stop)
        try run.work(down: isOwnWork ? ["web1"] : [])
        try run.clock(after: .minutes(5))
        try run.vote("bob")
        #expect(try run.look(down: ["web1"]) == (isOwnWork ? ["act stop web on web1"] : []))
    }

    @Test func `a command that a crash has kept from being sent checks its guard again`() throws {
        var run = try Self.started(Self.ensure + Self.stop)
        try run.restart(after: .minutes(1))
        #expect(try run.look(down: ["web2"]).isEmpty && run.machine.pause?.text.contains("now fails") == true)
    }

    @Test func `a trigger that has resolved before the run is resumed ends it`() throws {
        let stop =
            "  - { id: stop, run: { targets: first, service: web, do: stop }, require: 'web.exists(n, n.serving)' }"
        var run = try Self.started(Self.dump + stop) { $0.incident = "i1" }
        let act = try run.begin()
        try run.send(.triggerCleared(what: "web1 has recovered", at: run.now + .minutes(1)))
        try run.restart()
        try run.ended(act, .exited(status: 0))
        #expect(try run.work().isEmpty && run.finish?.outcome == .cancelled)
    }

    @Test func `a pause outdates the evidence of a run that needed no approval`() throws {
        var run = try Self.started(Self.install) { ($0.onEvidence, $0.incident) = (.unattendedRepairs, "i1") }
        try Self.deferNext(in: &run, by: .freeze)
        try run.unpause(.unfreeze)
        #expect(run.finish?.outcome == .cancelled && run.finish?.reason.contains("is out of date") == true)
    }

    @Test(arguments: [true, false])
    func `a stop must still hold, and the guard that it has falsified need not`(holds: Bool) throws {
        var run = try Self.started(Self.ensure + Self.stop + Self.install)
        try run.pause()
        try run.execute()
        try run.unpause()
        #expect(try run.look(down: holds ? ["web1"] : []) == (holds ? ["act install on web1"] : []))
        #expect(holds || run.machine.pause?.text.contains("web1, which it stopped, is serving again") == true)
    }

    @Test(arguments: [true, false])
    func `after its outage the daemon gets time to see whether the trigger still fires`(hasResolved: Bool) throws {
        var run = try Self.started(Self.dump + Self.stop) { $0.incident = "i1" }
        let act = try run.begin()
        try run.restart(after: .minutes(1))
        try run.ended(act, .exited(status: 0))
        #expect(try run.look().isEmpty)
        if hasResolved {
            try run.send(.triggerCleared(what: "web1 has recovered", at: run.now + .seconds(12)))
        }
        #expect(try run.keepLooking().first?.hasPrefix(hasResolved ? "finish cancelled" : "act stop") == true)
    }

    @Test func `a cancel refuses the cleanup that waits for a hold`() throws {
        let cleanup = "cleanup: { run: { command: [undrain], effect: changes } }"
        var run = try Transcript.onFleet(
            "  - { id: drain, run: { targets: first, command: [drain], effect: changes }, \(cleanup) }"
        )
        try run.start()
        try run.execute()
        try Self.deferNext(in: &run, by: .hold)
        try run.cancel()
        #expect(run.acts.count == 2 && run.finish?.outcome == .escalated)
    }

    @Test(arguments: [false, true])
    func `a run whose trigger resolves during a delay ends, unless it has begun its work`(hasBegun: Bool) throws {
        var run = try Transcript.onFleet((hasBegun ? Self.install : "") + Self.gate + Self.stop)
        try run.start()
        try run.work()
        try run.send(.triggerCleared(what: "the alert resolved", at: run.now + .minutes(5)))
        #expect(run.machine.openGates.count == (hasBegun ? 1 : 0))
        try run.vote("bob")
        #expect(try run.work() == (hasBegun ? ["stop web on web1"] : []))
        #expect(run.finish?.outcome == (hasBegun ? .succeeded : .cancelled))
    }

    @Test(arguments: [true, false])
    func `a manual step is withdrawn with its trigger if only a change waits for it`(isConsent: Bool) throws {
        let step = "  - { confirm: { message: Check it, timeout: 15m } }\n"
        var run = try Transcript.onFleet(step + (isConsent ? Self.stop : step))
        try run.start()
        try run.send(.triggerCleared(what: "web1 has recovered", at: run.now + .minutes(5)))
        #expect(run.machine.openGates.isEmpty == isConsent && (run.finish?.outcome == .cancelled) == isConsent)
    }

    @Test(arguments: [true, false], [true, false])
    func `after an outage, silence does not confirm a condition`(isConfirmed: Bool, hasStarted: Bool) throws {
        var run = try Transcript.onFleet(Self.stop) { ($0.incident, $0.triggerFacts) = ("i1", [:]) }
        if !hasStarted {
            try run.send(.resumed(at: run.now + .minutes(1)))
        }
        try run.start()
        try run.look()
        if hasStarted {
            try run.restart(after: .minutes(1))
        }
        #expect(try run.look() + run.clock(after: .minutes(4)) == [])
        #expect(run.machine.triggerConfirmation == .awaited && run.held.isEmpty)
        if isConfirmed {
            try run.unpause(.trigger)
        }
        #expect(try run.keepLooking().first?.hasPrefix(isConfirmed ? "act stop" : "finish cancelled") == true)
    }

    @Test func `a message says what the trigger saw, and a guard probes afresh`() throws {
        let message =
            "  - { id: say, notify: { channels: [oncall], message: 'Down: ${{ web.filter(n, !n.serving) }}.' } }\n"
        func started(_ steps: String) throws -> [RunEffect] {
            var binding = try Transcript.onFleet(steps).binding
            binding.triggerFacts = ["web1": true, "web2": false, "web3": true].mapValues { ["serving": .bool($0)] }
            var machine = RunMachine(binding: binding)
            return try machine.handle(.started(at: Instant(milliseconds: 0)))
        }
        let texts = try started(message).compactMap { if case .notify(let notice) = $0 { notice.message } else { nil } }
        #expect(texts == ["Down: [web2]."])
        #expect(
            try started(Self.ensure).contains {
                if case .observe(_, let nodes) = $0 { nodes.count == 3 } else { false }
            }
        )
    }

    @Test func `an operator accepts a departed node once for all of its commands`() throws {
        var run = try Self.started(Self.install + Self.stop)
        try Self.deferNext(in: &run, by: .question)
        #expect(try run.unpause(.release).isEmpty && run.restart().isEmpty)
        try run.unpause()
        try run.work()
        #expect(run.acts.map(\.acceptedDepartures) == [[], ["web1"], ["web1"]])
    }

    @Test func `a wait for a lock does not outdate the evidence`() throws {
        var run = try Self.started(Self.ensure + Self.stop) { $0.onEvidence = .unattendedRepairs }
        #expect(!run.machine.isOnlyWaiting)
        try Self.deferNext(in: &run, by: .lock)
        #expect(run.machine.isOnlyWaiting)
        try run.unpause(.lock)
        #expect(try run.look() == ["act stop web on web1 #2"])
    }

    @Test(arguments: [Self.install, Self.stop])
    func `a run at a gate can yield a lock, unless it keeps a node stopped`(step: String) throws {
        var run = try Self.started(Self.ensure + step + Self.gate)
        try run.send(.ended(try run.begin().effect, CommandReport(.exited(status: 0)), at: run.now))
        #expect(run.machine.openGates.count == 1)
        #expect(run.machine.isOnlyWaiting == (step == Self.install))
    }
}
