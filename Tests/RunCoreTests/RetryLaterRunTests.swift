// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests that a retry overwrites the work of a later run only after one question.
@Suite struct RetryLaterRunTests {
    private static let release = runbook(
        """
          - id: each
            for_each: { as: node, in: ensemble }
            steps: [{ id: a, run: { targets: node, command: [a], effect: changes } }]
        """,
        head: "parameters: { version: { type: string, default: v2 } }"
    )

    private static func failed(on node: String) throws -> Transcript {
        var binding = try Transcript(Self.release).binding
        binding.parameters["version"] = .string("v2")
        var run = Transcript(binding: binding)
        try run.start()
        try run.drain(failing: "a on \(node)")
        return run
    }

    /// Returns Tom's run, which has changed every node; without a version it is of another runbook.
    private static func later(_ id: RunID = "r9", version: String?, after minutes: Int = 1) throws -> OtherRun {
        var binding = try Transcript(version == nil ? Self.release.replacing("mend", with: "tidy") : Self.release)
            .binding
        (binding.run, binding.requestedBy) = (id, "tom")
        binding.parameters["version"] = .string(version ?? "")
        var run = Transcript(binding: binding)
        run.now = run.now + .minutes(1) * minutes
        try run.start()
        try run.drain()
        return try OtherRun(.stored(run.events, of: binding))
    }

    private static func retry(
        _ failed: Transcript,
        after others: [OtherRun],
        isUnattended: Bool = false,
        at delay: Milliseconds = .minutes(60)
    ) throws -> Transcript {
        var binding = failed.binding
        binding.run = RunID(binding.run.text + "r")
        let plan = try failed.retryPlan()
        let later = LaterRuns(among: others, after: plan, for: binding, nodes: ["zk1", "zk2", "zk3"])
        let work = plan.work(for: binding, later: later)
        binding.retry = try JSONDecoding.decode(from: JSONEncoding.encode(work)) as EarlierWork
        binding.retry?.isUnattended = isUnattended
        var retry = Transcript(binding: binding)
        retry.now = failed.now + delay
        try retry.start()
        return retry
    }

    @Test(arguments: ["zk1", "zk2"], ["v2", "v3"])
    func `a later release is one question that offers no skip`(node: String, version: String) throws {
        let failed = try Self.failed(on: node)
        var retry = try Self.retry(failed, after: [Self.later(version: version)])
        let values = version == "v2" ? "the same parameters" : "version=v3 (this retry has version=v2)"
        #expect(retry.question.contains("r9 of 'mend', requested by tom with \(values), has changed zk1, zk2, zk3"))
        #expect(retry.acts.isEmpty && retry.machine.pause?.offersSkip == false)
        let forecast = try RetryForecast(of: retry.binding, after: failed.retryPlan())
        #expect(
            forecast.willAsk && forecast.lines.map(\.kind) == [.asked, .sentIfAgreed, .sentIfAgreed, .sentIfAgreed]
        )
        try retry.unpause()
        #expect(try retry.drain() == ["a on zk1", "a on zk2", "a on zk3"] && retry.finish?.outcome == .succeeded)
    }

    @Test func `a skip after another runbook's changes sends the remaining work`() throws {
        var retry = try Self.retry(Self.failed(on: "zk2"), after: [Self.later(version: nil)])
        try retry.unpause(.skip)
        #expect(try retry.drain() == ["a on zk2", "a on zk3"] && retry.finish?.outcome == .succeeded)
    }

    @Test func `the runs of a frequent job do not hide a release`() throws {
        let jobs = try (2...6).map { try Self.later(RunID("job\($0)"), version: nil, after: $0) }
        let retry = try Self.retry(Self.failed(on: "zk2"), after: jobs + [Self.later(version: "v3")])
        #expect(retry.question.contains("version=v3") && retry.question.contains("3 more runs"))
    }

    @Test(arguments: ["zk1", "zk2"])
    func `an unattended retry is refused, and its own retry still asks`(node: String) throws {
        let others = [try Self.later(version: "v3")]
        let refused = try Self.retry(Self.failed(on: node), after: others, isUnattended: true)
        #expect(refused.acts.isEmpty && refused.finish?.outcome == .failed)
        var retry = try Self.retry(refused, after: others)
        #expect(retry.acts.isEmpty && retry.question.contains("r9"))

        try retry.unpause()
        try retry.drain(failing: "a on zk3")
        var last = try Self.retry(retry, after: others)
        #expect(try last.drain() == ["a on zk3"])
    }
}
