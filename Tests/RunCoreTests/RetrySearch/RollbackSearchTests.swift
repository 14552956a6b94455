// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Fails and cancels generated runbooks at each command, and compares the model hosts with the run's summary.
@Suite struct RollbackSearchTests {
    private enum Fault: CaseIterable {
        case failure
        /// The second command of the rollback fails too.
        case twoFailures
        case cancel
        case undo
        /// The command has taken effect when it is stopped.
        case lateUndo
    }

    private static let seeds = getenv("SELFHEAL_SEEDS").flatMap { Int(String(cString: $0)) } ?? 12
    private static let hosts: ModelHosts = ["b1": ModelHost(), "b2": ModelHost()]

    @Test(arguments: 0..<Self.seeds)
    func `each host ends as it began, or the ending names the difference`(seed: Int) throws {
        let files = GeneratedRunbook(seed: seed, rollsBack: true).files
        var (run, hosts) = (try Transcript(files["main"] ?? "", calling: files), Self.hosts)
        try run.start()
        var (clean, finished) = (run, hosts)
        let count = try clean.run(on: &finished)
        try #require(clean.machine.summary?.lines == ["done: b1, b2"])
        for index in 0..<count {
            try run.run(on: &hosts, limit: min(index, 1))
            for fault in Fault.allCases {
                var (run, hosts) = (run, hosts)
                try Self.end(&run, on: &hosts, after: fault)
                let summary = try #require(run.machine.summary)
                for (node, host) in hosts {
                    let problem = Self.problem(with: host.state, of: node, summary, finished: finished[node]?.state)
                    #expect(
                        problem == nil,
                        "\(node), \(fault) at \(index) of \(run.acts.map(\.line)): \(summary.lines)"
                    )
                }
            }
        }
    }

    private static func end(_ run: inout Transcript, on hosts: inout ModelHosts, after fault: Fault) throws {
        let act = try run.begin()
        if fault == .failure || fault == .twoFailures {
            try run.ended(act, .exited(status: 1))
        } else {
            _ = try fault == .cancel ? run.cancel() : run.undo()
            if fault == .lateUndo, let target = act.target {
                _ = hosts[target]?.execute(act)
            }
            try run.ended(act, .stopped)
        }
        try run.run(on: &hosts) { number, _ in fault == .twoFailures && number == 1 }
        for _ in 0..<1_000 where run.finish == nil {
            try run.wake()
            try run.run(on: &hosts)
        }
    }

    private static func problem(
        with state: ModelHost.State,
        of node: NodeName,
        _ summary: EndingSummary,
        finished: ModelHost.State?
    ) -> String? {
        func isNamed(_ words: String...) -> Bool {
            summary.leftovers.lines.contains { line in line.contains(node.text) && words.contains { line.contains($0) }
            }
        }
        let isStale = state.file == "old" && state.loadedFile != "old" || state.version < state.loadedVersion
        if let harm = state.harm.min() {
            return harm
        } else if state.isRunning, isStale, !isNamed("may still run with") {
            return "the service runs with an undone change"
        } else if !state.isRunning && !isNamed("stopped", "down") || state.isDrained && !isNamed("drained") {
            return "the node is out of service"
        }
        switch summary.results.first(where: { $0.node == node })?.status {
        case nil, .undone, .notTried, .failed: return state == ModelHost.State() ? nil : "it has changed: \(state)"
        case .done: return state == finished ? nil : "it is not finished: \(state)"
        case .halfDone, .notUndone, .tolerated, .handled: return nil
        }
    }
}
