// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct DaemonSignalTests {
    /// Returns whether the process ignores or catches SIGTERM, or `nil` if it has ended.
    private static func handlesTermination(_ process: Int32) -> Bool? {
        let fields = FileHandle(forReadingAtPath: "/proc/\(process)/stat")
            .map { String(decoding: $0.availableData, as: UTF8.self).split(separator: " ") }
        guard let fields, fields.count > 33, fields[2] != "Z" else {
            return nil
        }
        return fields[32...33].contains { UInt64($0, radix: 10).map { $0 & 1 << (SIGTERM - 1) != 0 } ?? false }
    }

    @Test func `a daemon that is just starting does not lose SIGTERM`() async throws {
        let project = try Project([
            "selfheal.yaml": "cluster: {}\nwatch: { manual: [job.yaml] }",
            "job.yaml": "runbook: job\nsteps: [{ pause: 1s }]",
        ])
        for _ in 0..<15 {
            let daemon = try Running(project.arguments(["serve"]))
            // The signal must follow the change of its disposition within microseconds.
            let deadline = ContinuousClock.now + Selfheal.timeLimit
            while Self.handlesTermination(daemon.pid) == false, ContinuousClock.now < deadline {}
            daemon.signal(SIGTERM)
            let end = try await daemon.end()
            try #require(end.status == 0, "\(end)")
        }
    }
}
