// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunVocabulary
import Testing

@Suite struct ParallelTests {
    /// Returns a runbook with branches `zk1`, `zk2` and `zk3`, each of which starts that member and then probes it.
    static func text(_ join: String = "all", after: String = "", keys: String = "") -> String {
        let branches = (1...3).map { number in
            """
                    zk\(number):
                      - id: start_\(number)
                        run: { targets: "ensemble.filter(n, n.name == 'zk\(number)')", service: zookeeper, do: start }
                      - id: seen_\(number)
                        when: steps.start_\(number).succeeded
                        probe: { targets: "ensemble.filter(n, n.name == 'zk\(number)')", tcp: { port: client } }
            """
        }.joined(separator: "\n")
        return runbook(
            """
              - id: all_three
                parallel:
                  join: \(join)
                  branches:
            \(branches)
            \(keys)
            \(after)
            """
        )
    }

    private static let report = """
          - id: tell
            notify: { channels: [oncall], message: "${{ steps.all_three.branches.zk1.outcome }} ${{ steps.all_three.branches.zk2.succeeded }} '${{ steps.all_three.branches.zk3.outcome }}'" }
        """

    @Test func `all branches run concurrently, and the step succeeds when all do`() throws {
        var run = try Transcript(Self.text(after: Self.report))
        #expect(
            try run.start() == [
                "act start zookeeper on zk1", "act start zookeeper on zk2", "act start zookeeper on zk3",
            ]
        )
        for node in ["zk2", "zk3", "zk1"] as [NodeName] {
            try run.execute(on: node)
        }
        #expect(
            run.acts.map(\.step) == [
                "all_three[zk1]/start_1", "all_three[zk2]/start_2", "all_three[zk3]/start_3",
            ]
        )
        try run.probed([:])
        try run.probed([:])
        #expect(try run.probed([:]) == ["tell oncall: succeeded true 'succeeded'"])
    }

    // A branch is never left half done because another one failed.
    @Test func `a failure stops no other branch, and fails the step once all have ended`() throws {
        var run = try Transcript(Self.text(after: Self.report, keys: "    if_failed: tell"))
        try run.start()
        #expect(try run.execute(.exited(status: 1), on: "zk2") == [])
        #expect(try run.execute(on: "zk1") == ["probe tcp client on zk1"])
        try run.execute(on: "zk3")
        #expect(try run.probed([:]) == [])
        #expect(try run.probed([:]) == ["tell oncall: succeeded false 'succeeded'"])
        #expect(
            run.left.contains(
                "all_three failed: branch 'zk2': 'start 2': zk2: exit status 1"
            ),
            "\(run.left)"
        )
    }

    @Test func `when one success is enough, the other branches are stopped and confirmed`() throws {
        var run = try Transcript(Self.text("any", after: Self.report))
        try run.start()
        try run.execute(on: "zk1")
        let second = try run.begin(on: "zk2")
        // The third command was requested but has not started, so it is dropped without contacting the host.
        #expect(try run.probed([:]) == ["stop"])
        #expect(try run.ended(second, .stopped) == ["tell oncall: succeeded false 'cancelled'"])
    }

    @Test func `the join sets how many branches must succeed`() throws {
        var run = try Transcript(Self.text("2", after: Self.report))
        try run.start()
        try run.execute(.exited(status: 1), on: "zk1")
        try run.execute(on: "zk2")
        try run.execute(on: "zk3")
        #expect(try run.probed([:]) == [])
        #expect(try run.probed([:]) == ["tell oncall: failed true 'succeeded'"])
        #expect(run.left.contains { $0.hasPrefix("all_three succeeded: branch 'zk1': ") }, "\(run.left)")
    }

    @Test func `too few successes fail the step after the last branch ends`() throws {
        var run = try Transcript(Self.text("2"))
        try run.start()
        try run.execute(.exited(status: 1), on: "zk1")
        try run.execute(.exited(status: 1), on: "zk2")
        #expect(run.finish == nil)
        try run.execute(on: "zk3")
        let lines = try run.probed([:])
        #expect(lines.first?.hasPrefix("finish failed: branch 'zk1': ") == true, "\(lines)")
    }

    // An unknown outcome is reported to an operator, even if enough branches have succeeded.
    @Test func `a branch that is stopped and in doubt makes the step in doubt`() throws {
        var run = try Transcript(Self.text("any", after: Self.report, keys: "    if_in_doubt: tell"))
        try run.start()
        try run.execute(on: "zk1")
        let second = try run.begin(on: "zk2")
        try run.probed([:])
        #expect(
            try run.ended(second, .inDoubt(reason: "the host is gone")) == [
                "tell oncall: succeeded false 'cancelled'"
            ]
        )
        #expect(run.left.contains { $0.hasPrefix("all_three in_doubt: branch 'zk2': ") }, "\(run.left)")
    }

    @Test func `a finish in one branch ends the run, once the running changes have ended`() throws {
        var run = try Transcript(
            runbook(
                """
                  - id: both
                    parallel:
                      branches:
                        act:
                          - id: start
                            run: { targets: ensemble, service: zookeeper, do: start }
                        look:
                          - id: seen
                            probe: { targets: ensemble, tcp: { port: client } }
                          - id: fine
                            finish: { outcome: not_needed, message: all is well }
                """
            )
        )
        try run.start()
        let act = try run.begin(on: "zk1")
        #expect(try run.probed([:]) == [])
        #expect(try run.ended(act, .exited(status: 0)) == ["finish not_needed: all is well"])
        #expect(run.acts.count == 1)
    }

    @Test func `cancel stops every branch`() throws {
        var run = try Transcript(Self.text())
        try run.start()
        let acts = try (1...3).map { try run.begin(on: NodeName("zk\($0)")) }
        #expect(try run.cancel() == ["stop", "stop", "stop"])
        try run.ended(acts[0], .stopped)
        try run.ended(acts[2], .stopped)
        #expect(try run.ended(acts[1], .exited(status: 0)) == ["finish cancelled: cancelled by lin: wrong cluster"])
    }

    @Test func `a deadline of the step stops every branch`() throws {
        var run = try Transcript(Self.text(keys: "    deadline: 30s"))
        try run.start()
        let act = try run.begin(on: "zk1")
        #expect(try run.clock(after: .seconds(30)) == ["stop"])
        #expect(try run.ended(act, .stopped) == ["finish failed: its deadline passed"])
    }

    @Test func `another engine resumes all branches`() throws {
        var run = try Transcript(Self.text())
        try run.start()
        try run.begin(on: "zk1")
        try run.execute(on: "zk2")
        #expect(
            try run.restart() == [
                "inquire start zookeeper on zk1", "probe tcp client on zk2", "act start zookeeper on zk3",
            ]
        )
    }

    @Test func `a branch that was not reached has no outcome`() throws {
        let text = runbook(
            """
              - id: skip
                choose: [{ when: "true", next: tell }, { otherwise: both }, { if_unknown: tell }]
              - id: both
                parallel: { branches: { a: [{ id: rest, pause: 1s }], b: [{ id: rest_too, pause: 1s }] } }
              - id: tell
                notify: { channels: [oncall], message: "'${{ steps.both.branches.a.outcome }}' ${{ steps.both.branches.b.succeeded }}" }
            """
        )
        var run = try Transcript(text)
        #expect(try run.start() == ["tell oncall: '' false"])
    }

    @Test(arguments: [
        "parallel: { join: any, branches: { a: [{ id: a, when: 'false', pause: 1s }], b: [{ id: b, ACT }] } }",
        "parallel: { branches: { a: [{ id: a, ACT }], b: [{ id: b, finish: { outcome: not_needed } }] } }",
        "for_each: { as: n, in: '[1, 0]', serial: 2 }, steps: [{ id: a, require: '1 / n > 0', ACT }]",
    ])
    func `a command stopped by the same event that requested it is not sent`(step: String) throws {
        let act = "run: { local: true, command: [act], effect: reads }"
        var run = try Transcript("runbook: r\nsteps: [{ id: both, \(step.replacing("ACT", with: act)) }]\n")
        try run.start()
        #expect(run.acts.isEmpty && run.finish != nil)
    }

    @Test(arguments: [
        "notify: { channels: [oncall], message: m }",
        "approve: { message: m, from: [role:sre], timeout: 1m, on_timeout: refused }",
    ])
    func `a branch that loses immediately sends no notification or approval request`(verb: String) throws {
        let branches = "{ a: [{ id: a, \(verb) }], b: [{ id: b, set: { n: '1' } }] }"
        var run = try Transcript("runbook: r\nsteps: [{ id: both, parallel: { join: any, branches: \(branches) } }]\n")
        #expect(try run.start().count == 1 && run.finish?.outcome == .succeeded)
    }
}
