// Selfheal
// SPDX-License-Identifier: Apache-2.0

import DaemonSimulation
import Glibc
import RunVocabulary
import Testing

/// Checks the invariants of problems in seeded histories; `DaemonCampaign SEED` prints the trace of one.
@Suite struct DaemonSimulationTests {
    /// Whether `make torture` is running, which tries more seeds.
    private static let isExhaustive = getenv("SELFHEAL_TORTURE") != nil

    /// Returns the first planted fault, or all under `make torture`.
    private static func sample(_ faults: [(History.Fault, String)]) -> [(History.Fault, String)] {
        self.isExhaustive ? faults : Array(faults.prefix(1))
    }

    private static func violations(
        _ seeds: Range<UInt64>,
        _ site: Site,
        _ fault: History.Fault? = nil,
        in world: History.World = .plain
    ) -> some Sequence<String> {
        seeds.lazy.compactMap { seed in
            var history = History(seed: seed, of: site, in: world, fault: fault)
            history.run()
            return history.violation.map { "seed \(seed): \($0)" }
        }
    }

    @Test(arguments: 0..<UInt64(isExhaustive ? 10 : 1))
    func `problems are reported, and their pages last as long as they do`(part: UInt64) throws {
        #expect(Array(Self.violations(part * 50..<part * 50 + 50, try Site())) == [])
    }

    @Test(arguments: 0..<UInt64(isExhaustive ? 4 : 1))
    func `holds, pauses, cancellations and retries keep all four invariants`(part: UInt64) throws {
        #expect(Array(Self.violations(part * 50..<part * 50 + 50, try Site(), in: .operated)) == [])
    }

    @Test(arguments: 0..<UInt64(isExhaustive ? 8 : 1))
    func `long outages, generated triggers, schedules, renames and takeovers keep them too`(part: UInt64) throws {
        #expect(Array(Self.violations(part * 40..<part * 40 + 40, try Site(), in: .varied)) == [])
    }

    @Test(
        arguments: sample([
            (History.Fault.forgetsHoldsAtRename, "held"), (.missesSilencedRecoveries, "resolved long ago"),
            (.ignoresUnhandledNodes, "its deadline has passed"),
        ])
    )
    func `a planted fault in the varied world is found`(fault: History.Fault, words: String) throws {
        #expect(Self.violations(0..<300, try Site(), fault, in: .varied).contains { $0.contains(words) })
    }

    @Test(
        arguments: sample([
            (History.Fault.holdsNothingForRuns, "has stopped"), (.hidesLeftovers, "stopped, and does not say so"),
            (.trustsExitStatus, "is not back"),
            (.ignoresHoldsInManualRuns, "a manual run changes"),
        ])
    )
    func `a planted fault in holds or leftovers is found`(fault: History.Fault, words: String) throws {
        #expect(Self.violations(0..<300, try Site(), fault, in: .operated).contains { $0.contains(words) })
    }

    @Test(arguments: 0..<UInt64(isExhaustive ? 8 : 1))
    func `a mass timeout restarts nothing`(part: UInt64) throws {
        #expect(Array(Self.violations(part * 30..<part * 30 + 30, try Site(), in: .stalled)) == [])
    }

    @Test(arguments: [
        (History.Fault.omitsCommands, "no page with a command"), (.ignoresSeveralHangs, "several nodes hang"),
    ])
    func `a planted fault in the offers is found`(fault: History.Fault, words: String) throws {
        #expect(Self.violations(0..<100, try Site(), fault, in: .stalled).contains { $0.contains(words) })
    }

    /// Crashes between a decision and its write, reloads during an outage, and alerts that queue behind others.
    @Test(arguments: [694, 1_810, 10_736, 16_513, 27_526, 43_276, 45_929, 49_461, 49_762] as [UInt64])
    func `rare histories keep the invariants too`(seed: UInt64) throws {
        #expect(Array(Self.violations(seed..<seed + 1, try Site())) == [])
    }

    @Test(
        arguments: sample([
            (History.Fault.resolvesWhenRunSucceeds, "is resolved, but"),
            (.keepsObsoleteRequests, "a page is repeated"),
            (.ignoresUnhandledNodes, "has neither a run nor an open page"),
            (.forgetsProblemsAtRestart, "these remain"),
        ])
    )
    func `a planted fault is found`(fault: History.Fault, words: String) throws {
        #expect(Self.violations(0..<500, try Site(), fault).contains { $0.contains(words) })
    }

    /// Repeats each history with a restart before each second crash, and with one at a time that depends on the seed.
    private static func violationsWithRestarts(
        _ seeds: Range<UInt64>,
        _ site: Site,
        _ fault: History.Fault? = nil
    ) -> some Sequence<String> {
        seeds.lazy.flatMap { seed -> [String] in
            var plain = History(seed: seed, of: site, in: .obscured, fault: fault)
            plain.run()
            let moments = plain.relapses + [Instant(milliseconds: 10_000 + Int64(seed) * 377_777 % 1_790_000)]
            let restarted = moments.map { moment in
                var history = History(seed: seed, of: site, in: .obscured, fault: fault)
                history.insertRestart(before: moment)
                history.run()
                return history.violation.map { "restart before \(moment.milliseconds): \($0)" }
            }
            return ([plain.violation] + restarted).compactMap { $0.map { "seed \(seed): \($0)" } }
        }
    }

    @Test(arguments: 0..<UInt64(isExhaustive ? 8 : 1))
    func `blind monitors, windows and inserted restarts keep all five invariants`(part: UInt64) throws {
        #expect(Array(Self.violationsWithRestarts(part * 12..<part * 12 + 12, try Site())) == [])
    }

    @Test(
        arguments: sample([
            (History.Fault.forgetsNodesAtRestart, "without the restart"), (.ignoresBlindness, "cannot be read"),
            (.ignoresWindows, "a held node pages"),
        ])
    )
    func `a planted fault in the obscured world is found`(fault: History.Fault, words: String) throws {
        #expect(Self.violationsWithRestarts(0..<50, try Site(), fault).contains { $0.contains(words) })
    }

    @Test func `a seed gives the same history each time`() throws {
        let site = try Site()
        let traces = (0..<2).map { _ in
            var history = History(seed: 7, of: site, isTraced: true)
            history.run()
            return history.trace
        }
        #expect(traces[0] == traces[1] && traces[0]?.isEmpty == false)
    }
}
