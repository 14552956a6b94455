// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SSHClient

/// Lets a test wait for output instead of sleeping.
final class OutputWaiter: Sendable {
    private let stream: AsyncStream<SSHOutputChunk>
    private let continuation: AsyncStream<SSHOutputChunk>.Continuation

    init() {
        (self.stream, self.continuation) = AsyncStream.makeStream()
    }

    var handler: @Sendable (SSHOutputChunk) -> Void {
        { [continuation] chunk in continuation.yield(chunk) }
    }

    /// Waits for the first output, which a test's command writes once it runs.
    func first() async -> SSHOutputChunk? {
        await self.stream.first { _ in true }
    }
}

/// Returns the error that `body` throws, or `nil` if it succeeds.
func sshError(_ body: () async throws(SSHError) -> SSHCommandResult) async -> SSHError? {
    do {
        _ = try await body()
        return nil
    } catch {
        return error
    }
}
