// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// Tests that no view of a run's history depends on the rules of the core.
@Suite struct HistoryTidyTests {
    /// The places that build a machine: live runs, their resumption and conversion, previews, and replays.
    private static let allowed = [
        "/RunCore/History/", "/RunDriver.swift", "/RemoteSession.swift", "/DryRunDriver.swift", "/RetryForecast.swift",
        "/GateView.swift", "/RunSimulator/", "/RunVerifier/", "/RunReplay/", "/RecordedInputs.swift",
    ]

    @Test func `no reader of history builds a machine`() throws {
        let builders = try Repository.swiftFiles(under: "Sources").filter { file in
            ["RunMachine(", "newMachine(", "RunJournal(deciding"].contains { file.text.contains($0) }
        }
        #expect(builders.contains { $0.path.hasSuffix("/RunDriver.swift") })
        #expect(builders.map(\.path).filter { path in !Self.allowed.contains(where: path.contains) } == [])
    }
}
