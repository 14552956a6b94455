// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Runs blocking work on a new thread, because Swift has only one thread for each core to run all tests.
package func onOwnThread<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
    await withCheckedContinuation { continuation in
        Thread.detachNewThread { continuation.resume(returning: work()) }
    }
}
