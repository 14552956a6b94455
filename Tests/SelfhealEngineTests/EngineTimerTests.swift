// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import ServerFixtures
import Synchronization
import Testing

@testable import SelfhealConfiguration
@testable import SelfhealEngine

/// Tests the engine's timers in virtual time.
@Suite(.timeLimit(.minutes(5))) struct EngineTimerTests {
    private let fixture = Fixture()
    private let clock = ManualClock(Instant(milliseconds: 0))

    /// Moves the clock to the next timer, and returns the time that has passed.
    private func fireTimer() async -> Milliseconds {
        let pause = await self.clock.nextAlarm().elapsed(since: self.clock.now)
        self.clock.advance(by: pause)
        return pause
    }

    /// Starts to keep the silence of a hold without an end.
    private func keepSilence(in server: ScriptedServer, for engine: Engine) async throws -> SilenceKeeper {
        var configuration = self.fixture.configuration
        let url = Secret("http://127.0.0.1:\(server.port)")
        configuration.alertmanager = AlertmanagerSettings(url: url, label: "instance", match: .name)
        let holds = HoldStore(store: engine.store, clock: self.clock)
        try await holds.place(Hold(nodes: ["n1"], by: "ada", reason: "new disk", since: self.clock.now, until: nil))
        let keeper = SilenceKeeper(holds, of: engine.store)
        keeper.keep { [configuration] in configuration }
        return keeper
    }

    @Test func `a silence is renewed long before it ends`() async throws {
        let ends = Mutex<[String]>([])
        let server = try ScriptedServer { connection, _ in
            if let body = connection.request()?.body, let end = (try? JSON(parsing: body))?["endsAt"]?.stringValue {
                ends.withLock { $0.append(String(end.prefix(16))) }
            }
            connection.answer("200 OK", headers: ["Connection: close"], body: "[]")
        }
        defer { server.stop() }
        let engine = try Engine.open(self.fixture.configuration)
        let keeper = try await self.keepSilence(in: server, for: engine)
        #expect(await self.fireTimer() == .minutes(5))
        _ = await self.clock.nextAlarm()
        #expect(ends.withLock { $0 } == ["1970-01-01T00:15", "1970-01-01T00:20"])
        await keeper.stop()
        #expect(self.clock.sleeperCount == 0)
        await engine.close()
    }

    @Test func `a failed update of the silences is retried with backoff, and then at the renewal`() async throws {
        let server = try ScriptedServer { connection, number in
            _ = connection.request()
            connection.answer(number < 5 ? "503 Busy" : "200 OK", headers: ["Connection: close"], body: "[]")
        }
        defer { server.stop() }
        let engine = try Engine.open(self.fixture.configuration)
        let keeper = try await self.keepSilence(in: server, for: engine)
        for seconds: Int64 in [1, 4, 15, 40] {
            #expect(await self.fireTimer() == .seconds(seconds))
        }
        #expect(keeper.failure != nil)
        #expect(await self.fireTimer() == .minutes(5))
        _ = await self.clock.nextAlarm()
        #expect(keeper.failure == nil)
        await keeper.stop()
        await engine.close()
    }

    @Test(arguments: [false, true])
    func `a run waits for a lock until it is released or the wait ends`(isReleased: Bool) async throws {
        let text = Fixture.here + "\nlocks: [cluster]"
        let (first, second) = (try PlanFixture.binding(text), try PlanFixture.binding(text, run: "run-2"))
        let engine = try Engine.open(self.fixture.configuration)
        for binding in [first, second] {
            try await engine.create(binding, source: text)
        }
        let locks = LockManager(store: engine.store, clock: self.clock)
        #expect(try await locks.take(for: first) == nil)
        async let refusal = locks.take(for: second, waitingAtLeast: .minutes(60))
        _ = await self.clock.nextAlarm()
        self.clock.advance(by: .minutes(59))
        _ = await self.clock.nextAlarm()
        if isReleased {
            try await locks.releaseLocks(first.clusterLocks, of: first.run)
        }
        self.clock.advance(by: .minutes(1))
        let reason = try await refusal
        #expect((reason == nil) == isReleased)
        await engine.close()
    }
}
