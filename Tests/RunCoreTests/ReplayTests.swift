// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import TestSupport
import Testing

extension SeededGenerator: Picker {}
extension Choices: Picker {}

/// Always picks the first option, which is the shortest path.
private struct FirstPicker: Picker {
    mutating func pick(below bound: Int) -> Int { 0 }
}

/// Tests the invariants that hold for any responses, in any order and with any crash point.
@Suite struct ReplayTests {
    private static let stepLimit = 3_000

    private static func finish(_ world: inout SimulatedEnvironment, _ picker: inout some Picker) throws -> Int {
        var steps = 0
        while try world.step(&picker) {
            steps += 1
            try #require(steps < Self.stepLimit, "the run does not end")
        }
        return steps
    }

    // Every run ends, no started command is resent, replay gives the same state after every crash, and time advances.
    // Events are chosen at random in three hundred runs, and a failure reports its random seed.
    @Test(arguments: 0..<300)
    func `a run terminates cleanly under random faults`(seed: Int) throws {
        var dice = SeededGenerator(seed: UInt64(seed))
        var run = try Transcript.ofEverything()
        try run.start()
        var world = SimulatedEnvironment(run, crashes: seed % 4, cancels: seed % 3 == 0 ? 1 : 0, isUnordered: true)
        _ = try Self.finish(&world, &dice)
        let reason = try #require(world.run.finish).reason
        #expect(world.run.machine.outcome != .cancelled || reason.hasPrefix("cancelled by"))
        #expect(world.run.machine.wakeAt == nil)
        #expect(world.run.machine.inFlight == [])
    }

    // The engine may crash after any record. The test records runs, replays every prefix, resumes it in another engine,
    // and answers truthfully until the run ends.
    @Test(arguments: 0..<12)
    func `every prefix of a journal can be resumed to completion`(seed: Int) throws {
        var dice = SeededGenerator(seed: UInt64(1_000 + seed))
        let fresh = try Transcript.ofEverything()
        var run = fresh
        try run.start()
        var world = SimulatedEnvironment(run, crashes: 0, cancels: seed % 2, isUnordered: true)
        _ = try Self.finish(&world, &dice)
        let events = world.run.events
        for length in 1...events.count {
            let prefix = Array(events.prefix(length))
            var resumed = try SimulatedEnvironment(after: prefix, of: fresh)
            let began = Set(
                resumed.run.events.compactMap { if case .began(let effect, _) = $0 { effect } else { nil } }
            )
            let known = resumed.run.acts.count
            try resumed.run.restart()
            for act in resumed.run.acts.dropFirst(known) {
                #expect(!began.contains(act.effect), "\(act.line) began and is sent again after \(length) records")
            }
            var picker = FirstPicker()
            _ = try Self.finish(&resumed, &picker)
            #expect(resumed.run.machine.outcome != nil)
        }
    }

    // The same events give the same state, and different states are distinguishable.
    @Test func `replay gives the same state after every event`() throws {
        var dice = SeededGenerator(seed: 7)
        var run = try Transcript.ofEverything()
        try run.start()
        var world = SimulatedEnvironment(run, crashes: 0, cancels: 0, isUnordered: true)
        var states = [world.run.machine]
        while try world.step(&dice) {
            states.append(world.run.machine)
        }
        var replayed = RunMachine(binding: world.run.binding)
        var position = 0
        for event in world.run.events {
            _ = try replayed.handle(event)
            while position + 1 < states.count, replayed != states[position] {
                position += 1
            }
            #expect(replayed == states[position])
            #expect(replayed.hashValue == states[position].hashValue)
        }
        #expect(replayed == world.run.machine)
    }

    // One command with verification and a retry always ends with an accurate outcome. The test enumerates every
    // response and every point for a single crash.
    @Test func `a single command terminates under every combination of faults`() throws {
        let text = runbook(
            """
              - id: act
                run: { targets: "[ensemble[0]]", service: zookeeper, do: start }
                timeout: 30s
                retry: { attempts: 2, initial: 1s }
                verify: { tcp: { port: client }, expect: result.open, every: 20s }
            """
        )
        let fresh = try Transcript(text)
        var choices = Choices()
        var clusterStates = 0
        var ends: Set<RunOutcome> = []
        while choices.advance() {
            var run = fresh
            try run.start()
            var world = SimulatedEnvironment(run, crashes: 1, cancels: 0, isUnordered: false)
            _ = try Self.finish(&world, &choices)
            ends.insert(try #require(world.run.machine.outcome))
            clusterStates += 1
            try #require(clusterStates < 200_000, "the world is too large to be walked")
        }
        #expect(ends == [.succeeded, .failed])
        #expect(clusterStates > 1_000, "\(clusterStates)")
    }
}
