// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A `selfheal` process or another program that runs in the repository, with captured output and a limit on each wait.
package final class Running: Sendable {
    private let process: TestProcess

    package init(
        _ words: [String],
        program: String = Selfheal.path,
        environment: [String: String] = [:],
        input: String? = nil
    ) throws {
        self.process = try TestProcess(
            program,
            words,
            environment: ProcessInfo.processInfo.environment.merging(environment) { $1 }
                .merging(["NO_COLOR": "1"]) { $1 },
            directory: Selfheal.repository,
            input: input.map { .bytes(Array($0.utf8)) } ?? .none,
            output: .captured
        )
    }

    package var pid: Int32 { self.process.pid }
    package var output: String { self.process.output }
    package var complaint: String { self.process.complaint }

    package func signal(_ number: Int32) {
        self.process.signal(number)
    }

    /// Waits until the process has written the text to standard error.
    package func says(_ text: String, times: Int = 1) async throws {
        try await self.wait(for: text, times: times) { $0.complaint }
    }

    /// Waits until the process has written the text to standard output.
    package func writes(_ text: String, times: Int = 1) async throws {
        try await self.wait(for: text, times: times) { $0.output }
    }

    /// Waits until a freeze has paused the run, cancels it as Ctrl-C does, and returns its output.
    package func cancelledWhenFrozen() async throws -> Selfheal.Outcome {
        defer { self.signal(SIGKILL) }
        try await self.says("paused: frozen by")
        self.signal(SIGINT)
        return try await self.end()
    }

    /// Waits until the process exits.
    package func end() async throws -> Selfheal.Outcome {
        try await self.process.end(within: Selfheal.timeLimit)
    }

    private func wait(for text: String, times: Int, in stream: (TestProcess.Captured) -> Data) async throws {
        let wanted = Data(text.utf8)
        var (start, count) = (0, 0)
        try await self.process.wait(to: "write '\(text)'", within: Selfheal.timeLimit) { captured in
            let bytes = stream(captured)
            while count < times, let match = bytes.range(of: wanted, in: start..<bytes.count) {
                (start, count) = (match.upperBound, count + 1)
            }
            // A match can begin in the last bytes and end in the next chunk.
            start = max(start, bytes.count - wanted.count)
            return count >= times
        }
    }
}
