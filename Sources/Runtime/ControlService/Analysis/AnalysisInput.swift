// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Glibc
import RunPlan
import RunVocabulary
import SystemIO

/// A plan with the values and nodes that the verifier and the simulator need.
struct AnalysisInput: Hashable, Sendable {
    var plan: Plan
    let parameters: [String: Fact]
    let inventory: Inventory
}

/// Runs long computations on a thread with the lowest priority, so that they do not delay probes or runs.
enum IdleThread {
    private static let niceness: Int32 = 19

    static func run<Value: Sendable>(
        name: String,
        _ body: @escaping @Sendable () -> Result<Value, ControlFailure>
    ) async -> Result<Value, ControlFailure> {
        await withCheckedContinuation { continuation in
            let isStarted = BackgroundThread.start(name: name) {
                // On Linux this affects only the calling thread.
                _ = nice(self.niceness)
                continuation.resume(returning: body())
            }
            if !isStarted {
                continuation.resume(
                    returning: .failure(ControlFailure(.unavailable, "the daemon cannot start a thread"))
                )
            }
        }
    }
}
