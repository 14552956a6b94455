// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

extension IntegrationTests {
    /// Compares reported with actual outcomes under engine, network and host faults.
    ///
    /// `make torture` runs a longer version.
    @Suite struct TortureTests {
        private func torture(_ arguments: String...) throws -> (status: Int32, text: String) {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            defer { try? FileManager.default.removeItem(atPath: directory) }
            let process = Process()
            process.executableURL = URL(fileURLWithPath: "\(Selfheal.repository)/scripts/torture")
            process.arguments = arguments + ["--folder", directory, "--binary", Selfheal.path]
            let output = Pipe()
            process.standardOutput = output
            process.standardError = output
            try process.run()
            let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
            process.waitUntilExit()
            return (process.terminationStatus, text)
        }

        // Nothing is repeated, lost or misreported. `scripts/torture` compares the journal with the ledgers of a lab
        // cluster whose engine is killed at random, and of hosts with each known fault. The engine for those hosts is
        // also killed after each of its records.
        @Test func `reports match reality after kills, link cuts, freezes, reboots and full disks`() throws {
            let outcome = try self.torture("4", "--hosts", "1", "--records", "hosts")
            #expect(outcome.status == 0, "\(outcome.text)")
            #expect(outcome.text.contains("Acts repeated, lost or misreported: none"), "\(outcome.text)")
        }

        // The test above would detect a bug. A fault is planted in the wrapper on its way to the hosts' shells, and the
        // random seeds select trials that must expose it.
        @Test(arguments: [
            ("claim dropped", "start comes late", "2"),
            ("never said", "engine killed", "17"),
        ])
        func `a fault that is planted in the wrapper is found`(fault: String, trouble: String, seed: String) throws {
            let outcome = try self.torture(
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
