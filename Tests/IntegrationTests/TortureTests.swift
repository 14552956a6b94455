// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Compares reported with actual outcomes under engine, network and host faults.
    ///
    /// `make torture` runs a longer version.
    @Suite struct TortureTests {
        private func torture(_ arguments: String...) async throws -> (status: Int32, text: String) {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            defer { try? FileManager.default.removeItem(atPath: directory) }
            let words = arguments + ["--folder", directory, "--binary", Selfheal.path]
            let outcome = try await TestProcess("\(Selfheal.repository)/scripts/torture", words, output: .merged).end()
            return (outcome.status, outcome.output)
        }

        // Nothing is repeated, lost or misreported. `scripts/torture` compares the journal with the ledgers of a lab
        // cluster whose engine is killed at random, and of hosts with each known fault. The engine for those hosts is
        // also killed after each of its records.
        @Test func `reports match reality after kills, link cuts, freezes, reboots and full disks`() async throws {
            let outcome = try await self.torture("4", "--hosts", "1", "--records", "hosts")
            #expect(outcome.status == 0, "\(outcome.text)")
            #expect(outcome.text.contains("Acts repeated, lost or misreported: none"), "\(outcome.text)")
        }

        // The test above would detect a bug. A fault is planted in the wrapper on its way to the hosts' shells, and the
        // random seeds select trials that must expose it.
        @Test(arguments: [
            ("claim dropped", "start comes late", "2"),
            ("never said", "engine killed", "17"),
        ])
        func `a fault that is planted in the wrapper is found`(
            fault: String,
            trouble: String,
            seed: String
        ) async throws {
            let outcome = try await self.torture(
                "0",
                "--hosts",
                "2",
                "--only",
                trouble,
                "--fault",
                fault,
                "--seed",
                seed
            )
            #expect(outcome.status == 1, "\(outcome.text)")
            #expect(outcome.text.contains("'not sent' and it happened: once"), "\(outcome.text)")
        }
    }
}
