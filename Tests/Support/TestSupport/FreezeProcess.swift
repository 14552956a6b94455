// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Sends `SIGSTOP` and returns when every thread of the process has stopped.
///
/// Until then a thread can still answer a request.
///
/// - Returns: `false` if it has not stopped after two minutes.
package func freezeProcess(_ process: Int32) async -> Bool {
    kill(process, SIGSTOP)
    let deadline = ContinuousClock.now + .seconds(120)
    let directory = "/proc/\(process)/task"
    while ContinuousClock.now < deadline {
        let threads = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        let states = threads.compactMap { try? String(contentsOfFile: "\(directory)/\($0)/status", encoding: .utf8) }
        if states.allSatisfy({ $0.contains("State:\tT") }) {
            return true
        }
        await Task.yield()
    }
    return false
}
