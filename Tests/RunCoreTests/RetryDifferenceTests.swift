// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests the questions of a retry that differs from the earlier run, and what their answers do.
@Suite struct RetryDifferenceTests {
    private static func step(
        _ command: String,
        _ effect: String = "changes",
        on targets: String = "[brokers[0]]",
        _ more: String = ""
    ) -> String {
        "{ id: \(command.prefix { $0 != "," }), run: { targets: '\(targets)', command: [\(command)], effect: \(effect) }\(more) }"
    }

    private static func text(_ steps: [String]) -> String {
        runbook(steps.map { "  - \($0)\n" }.joined())
    }

    private static func failed(
        _ steps: String...,
        at failing: String...,
        calling: [String: String] = [:]
    ) throws -> Transcript {
        var run = try Transcript(Self.text(steps), calling: calling)
        try run.start()
        try run.drain(failing: failing[0], failing[failing.count - 1], printing: ["read on b1": "v1"])
        try #require(run.finish?.outcome.isEarly == true)
        return run
    }

    private static let read = Self.step("read", "reads")
    private static let reading = "steps.read.results[0].stdout"
    private static let altered = ["read on b1": "v2"]
    private static let a = Self.step("a")
    private static let b = Self.step("b")

    @Test func `a reading that alters no remaining change is no difference`() throws {
        let install = Self.step("install", "changes", ", when: \"\(Self.reading) == 'v1'\"")
        let check = "{ ensure: \"\(Self.reading) == 'v2'\" }"
        var retry = try Self.failed(Self.read, install, check, Self.b, at: "").retry(isUnattended: true)
        #expect(
            try retry.drain(printing: Self.altered) == ["read on b1", "b on b1"] && retry.finish?.outcome == .succeeded
        )
    }

    @Test func `a remaining command that uses an altered reading shows both values`() throws {
        var retry = try Self.failed(
            Self.read,
            Self.a,
            Self.b,
            Self.step("drop, '${{ \(Self.reading) }}'"),
            at: "b on b1"
        ).retry()
        #expect(try retry.drain(printing: Self.altered) == ["read on b1", "b on b1"])
        #expect(retry.question.contains(#""drop v1" then, "drop v2" now"#))
    }

    @Test func `the undo of a skipped change restores what the earlier run read`() throws {
        let undo = ", undo: { run: { command: [back, '${{ \(Self.reading) }}'], effect: changes } }"
        var retry = try Self.failed(Self.read, Self.step("a", "changes", undo), Self.b, at: "b on b1").retry()
        try retry.execute(output: "v2")
        try retry.send(.undoRequested(by: "ada", because: "", at: retry.now))
        #expect(retry.acts.last?.line == "back v1 on b1")
    }

    @Test(arguments: [true, false], [Continuation.Kind.resume, .skip])
    func `a finished iteration or call that would send another command is asked about`(
        isCall: Bool,
        answer: Continuation.Kind
    ) throws {
        let called =
            "runbook: c\nparameters: { v: { type: string } }\ntargets: { brokers: { role: kafka_broker } }\nsteps: [\(Self.step("install, '${{ parameters.v }}'"))]"
        let block =
            isCall
            ? "{ id: part, call: { runbook: c.yaml, with: { v: '\(Self.reading)' } } }"
            : "{ id: part, for_each: { as: node, in: '[brokers[0]]' }, steps: [\(Self.step("install, '${{ \(Self.reading) }}'"))] }"
        var retry = try Self.failed(Self.read, block, Self.b, at: "b on b1", calling: ["c.yaml": called]).retry()
        try retry.drain(printing: Self.altered)
        try retry.restart()
        #expect(retry.question.contains(#"was "v1", and is "v2" now"#))
        while retry.machine.pause != nil {
            try retry.unpause(answer)
        }
        #expect(try retry.drain() == (answer == .resume ? ["install v2 on b1"] : []) + ["b on b1"])
    }

    @Test(arguments: ["v1", "v2"]) func `the readings inside a finished call are compared`(value: String) throws {
        let called = Self.text([Self.read, Self.step("drain, '${{ \(Self.reading) }}'")]).replacing("mend", with: "c")
        let failed = try Self.failed(
            "{ id: part, call: { runbook: c.yaml } }",
            Self.b,
            at: "b on b1",
            calling: ["c.yaml": called]
        )
        var retry = try failed.retry()
        #expect(try retry.drain(printing: ["read on b1": value]) == ["read on b1"] + (value == "v1" ? ["b on b1"] : []))
        #expect(retry.question.contains(#""drain v1" then, "drain v2" now"#) == (value == "v2"))
    }

    @Test func `a failed command that is not reached needs the operator's word, also after a refusal`() throws {
        let branch = "{ if: \"\(Self.reading) == 'v1'\", then: [\(Self.a), \(Self.b)] }"
        var refused = try Self.failed(Self.read, branch, Self.step("c"), at: "b on b1").retry(isUnattended: true)
        #expect(try refused.drain(printing: Self.altered) == ["read on b1"] && refused.finish?.outcome == .failed)
        var retry = try refused.retry()
        try retry.drain(printing: Self.altered)
        #expect(retry.question.contains("leave out 'b' on b1 (it failed in run r1)"))
        try retry.unpause()
        #expect(try retry.drain() == ["c on b1"] && retry.finish?.outcome == .succeeded)
    }

    @Test func `no route passes a refused question`() throws {
        let tolerant = ["a, '${{ \(Self.reading) }}'", "c"].map { Self.step($0, "changes", ", if_failed: continue") }
        var retry = try Self.failed(Self.read, tolerant[0], tolerant[1], Self.b, at: "b on b1").retry(
            isUnattended: true
        )
        #expect(try retry.drain(printing: Self.altered) == ["read on b1"] && retry.finish?.outcome == .failed)
    }

    @Test func `work that is named after the run is skipped, and later commands find it`() throws {
        let failed = try Self.failed(
            Self.step("make, '${{ run.id }}'"),
            Self.step("use, '${{ run.id }}'"),
            at: "use r1 on b1"
        )
        var (retry, again) = (try failed.retry(isUnattended: true), try failed.retry(from: "make"))
        #expect(try retry.drain() == ["use r1 on b1"] && again.drain() == ["make r1r on b1", "use r1r on b1"])
    }

    @Test func `a wipe after skipped work is asked about, but not after the iteration of another node`() throws {
        let wipe = Self.step("wipe", "wipes")
        #expect(try Self.failed(Self.a, wipe, at: "wipe on b1").retry().question.contains("irreversible"))
        let loop =
            "{ id: each, for_each: { as: node, in: brokers }, steps: [\(Self.step("wipe", "wipes", on: "[node]"))] }"
        #expect(try Self.failed(loop, at: "wipe on b2").retry().openLines == ["act wipe on b2"])
    }

    @Test func `no answer sends a command outside its stop`() throws {
        let wipe = Self.step("wipe", "wipes", ", if_failed: continue")
        var retry = try Self.failed(
            Self.step("stop", "stops"),
            wipe,
            Self.step("start", "starts"),
            Self.b,
            at: "wipe on b1",
            "b on b1"
        ).retry()
        try retry.unpause(.skip)
        try retry.unpause()
        try retry.observed(serving("b1"))
        #expect(retry.acts.isEmpty && retry.finish?.reason.contains("retry with --from stop") == true)
    }

    @Test func `a change on a failure route needs a choice`() throws {
        let route = ", if_failed: [\(Self.step("back")), { finish: { outcome: failed } }]"
        let failed = try Self.failed(Self.a, Self.step("b", "changes", route), at: "b on b1")
        #expect(try failed.retryPlan().laterChanges.map(\.summary) == ["back"])
        var retry = try failed.retry(from: "b", isUnattended: true)
        #expect(try retry.drain() == ["b on b1"] && retry.finish?.outcome == .succeeded)
    }

    @Test(arguments: [
        ([Self.a, Self.b, Self.step("fixed")], ""),
        ([Self.a, Self.b], "leave out 'c' on b1"),
        ([Self.b, Self.a, Self.step("c")], "it ran before 'b'"),
        ([Self.a, Self.b.replacing("id: b", with: "id: other"), Self.step("c")], "may have been renamed"),
    ])
    func `an edit raises a question unless it only corrects the failed step`(steps: [String], question: String) throws {
        let failed = try Self.failed(Self.a, Self.b, Self.step("c"), at: "c on b1")
        var retry = try failed.retry(plan: Transcript(Self.text(steps)).binding.plan)
        #expect(try retry.drain() == (question.isEmpty ? ["fixed on b1"] : []))
        #expect(question.isEmpty ? retry.finish?.outcome == .succeeded : retry.question.contains(question))
        #expect(try RetryForecast(of: retry.binding, after: failed.retryPlan()).willAsk == !question.isEmpty)
    }

    @Test(arguments: [true, false]) func `a renamed or added node is asked about`(isLoop: Bool) throws {
        let loop = "{ id: each, for_each: { as: node, in: brokers }, steps: [\(Self.step("a", on: "[node]"))] }"
        let failed = try Self.failed(isLoop ? loop : Self.step("a", on: "brokers"), at: "a on b2")
        var retry = try failed.retry(inventory: Inventory.practice.changing("b1") { $0.name = "b0" })
        #expect(retry.acts.isEmpty && retry.question.contains("were b1, b2, and are b0, b2 now"))
        try retry.unpause(.skip)
        #expect(try retry.drain() == ["a on b2"] && retry.finish?.outcome == .succeeded)
    }

    @Test(arguments: [("read", true), ("a", true), ("b", false)])
    func `a retry that ended early is continued at any step of the run before it`(step: String, repeats: Bool) throws {
        var early = try Self.failed(Self.read, Self.a, Self.b, at: "b on b1").retry()
        try early.drain(failing: "read on b1")
        #expect(try early.retryPlan().reachedSteps == ["read", "a", "b"])
        var retry = try early.retry(from: StepName(step))
        #expect(try retry.drain() == ["read on b1"] + (repeats ? ["a on b1"] : []) + ["b on b1"])
    }

    @Test func `a manual step says that it was done`() throws {
        var run = try Transcript(Self.text(["{ id: swap, confirm: { message: Swap the disk } }", Self.a]))
        try run.start()
        try run.vote("lin", .done)
        try run.drain(failing: "a on b1")
        #expect(try run.retry().openLines.first?.contains("already done in run r1") == true)
    }
}
