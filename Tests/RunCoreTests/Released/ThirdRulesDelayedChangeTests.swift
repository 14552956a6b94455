// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests what the first change after a delay checks again, in a run of version 0.3.0.
@Suite struct ThirdRulesDelayedChangeTests {
    private static let ensure = "  - { title: All serve, ensure: 'web.all(n, n.serving)' }\n"
    private static let gate =
        "  - { id: ask, approve: { message: Go?, from: ['role:sre'], timeout: 10m, on_timeout: refused } }\n"
    private static let stop = "  - { id: stop, run: { targets: first, service: web, do: stop } }\n"
    private static let install = "  - { id: install, run: { targets: first, command: [install], effect: changes } }\n"

    private static func lapse(in run: Transcript, given facts: [NodeName: [String: Fact]]) throws -> String? {
        let premises = try #require(run.acts.last?.premises)
        return premises.lapse(given: premises.nodes.map { ProbeReport(target: $0, facts: facts[$0] ?? [:]) })
    }

    private static func deferNext(in run: inout Transcript, by cause: PauseCause) throws {
        try run.send(.ended(try run.begin().effect, CommandReport(deferredBy: cause, reason: "wait"), at: run.now))
    }

    @Test(arguments: [(PauseCause.freeze, Continuation.Kind.unfreeze), (.hold, .release)])
    func `a guard is checked again after a pause, until an operator accepts the change`(
        cause: PauseCause,
        end: Continuation.Kind
    ) throws {
        var run = try Transcript.underThirdRules(Self.ensure + Self.stop)
        try run.start()
        try run.observed(serving("web1", "web2", "web3"))
        #expect(run.acts.last?.premises == nil)
        try Self.deferNext(in: &run, by: cause)
        #expect(run.machine.actions(deferredBy: .hold).count == (cause == .hold ? 1 : 0))
        try run.unpause(end)
        #expect(try Self.lapse(in: run, given: serving("web1", "web2", "web3")) == nil)
        #expect(
            try Self.lapse(in: run, given: serving("web1", down: ["web2", "web3"]))?.contains("'All serve' now fails")
                == true
        )
        #expect(try Self.lapse(in: run, given: serving("web1"))?.contains("has no result") == true)

        try Self.deferNext(in: &run, by: .changed)
        #expect(try run.unpause(end).isEmpty && run.restart().isEmpty)
        #expect(try run.unpause() == ["act stop web on web1 #3"] && run.acts.last?.premises == nil)
    }

    @Test(arguments: [(Milliseconds.seconds(5), false), (.minutes(5), true)])
    func `an approval is a delay once the facts are no longer fresh`(wait: Milliseconds, isChecked: Bool) throws {
        var run = try Transcript.underThirdRules(Self.ensure + Self.gate + Self.install + Self.stop)
        try run.start()
        try run.observed(serving("web1", "web2", "web3"))
        try run.clock(after: wait)
        try run.vote("bob")
        try run.drain()
        #expect(run.acts.map { $0.premises != nil } == [isChecked, false])
    }

    @Test func `a pause outdates the evidence of a run that needed no approval`() throws {
        var run = try Transcript.underThirdRules(Self.install) { $0.onEvidence = .unattendedRepairs }
        try run.start()
        try Self.deferNext(in: &run, by: .freeze)
        try run.unpause(.unfreeze)
        #expect(try Self.lapse(in: run, given: [:])?.contains("is out of date") == true)
    }

    @Test func `a stop must still hold, and the guard that it has falsified need not`() throws {
        var run = try Transcript.underThirdRules(Self.ensure + Self.stop + Self.install)
        try run.start()
        try run.observed(serving("web1", "web2", "web3"))
        try run.pause()
        try run.complete(serving: "web1")
        try run.unpause()
        #expect(try Self.lapse(in: run, given: serving(down: ["web1"])) == nil)
        #expect(
            try Self.lapse(in: run, given: serving("web1"))?.contains("web1, which it stopped, is serving again")
                == true
        )
    }

    @Test(arguments: [false, true])
    func `a run whose trigger resolves during a delay ends, unless it has begun its work`(hasBegun: Bool) throws {
        var run = try Transcript.underThirdRules((hasBegun ? Self.install : "") + Self.gate + Self.stop)
        try run.start()
        try run.drain()
        try run.send(.triggerCleared(what: "the alert resolved", at: run.now + .minutes(5)))
        #expect(run.machine.openGates.count == (hasBegun ? 1 : 0))
        try run.vote("bob")
        #expect(try run.drain() == (hasBegun ? ["stop web on web1"] : []))
        #expect(run.finish?.outcome == (hasBegun ? .succeeded : .cancelled))
    }
}
