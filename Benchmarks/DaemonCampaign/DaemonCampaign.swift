// Selfheal
// SPDX-License-Identifier: Apache-2.0

import DaemonSimulation
import Glibc

/// Runs seeded histories of the daemon: `DaemonCampaign FIRST COUNT`, or `DaemonCampaign SEED` for the trace of one.
///
/// `--operated`, `--varied`, `--obscured` and `--stalled` choose a world with more kinds of trouble.
@main enum DaemonCampaign {
    static func main() throws {
        let numbers = CommandLine.arguments.dropFirst().compactMap { UInt64($0) }
        guard let first = numbers.first else {
            print("usage: DaemonCampaign FIRST_SEED [COUNT] [--operated | --varied | --obscured | --stalled]")
            exit(2)
        }
        let (site, count) = (try Site(), numbers.dropFirst().first ?? 1)
        let world = History.World.allCases.last { CommandLine.arguments.contains("--\($0)") } ?? .plain
        var failures = 0
        for seed in first..<first + count {
            var history = History(seed: seed, of: site, in: world, isTraced: numbers.count == 1)
            history.run()
            for line in history.trace ?? [] {
                print(line)
            }
            if let violation = history.violation {
                print("seed \(seed): \(violation)")
                failures += 1
            }
        }
        print("\(count) histories, \(failures) with a violation")
        exit(failures == 0 ? 0 : 1)
    }
}
