// Selfheal
// SPDX-License-Identifier: Apache-2.0

package struct WaitTimeout: Error, CustomStringConvertible {
    package let description: String
}

/// Polls a condition that nothing signals, such as the state of a file or of another program.
///
/// Many conditions start a program. So the pauses grow, and a slow condition gets longer ones.
///
/// - Throws: ``WaitTimeout`` after the time limit, which only a broken test reaches.
package func waitUntil(
    _ description: String,
    within limit: Duration = .seconds(180),
    _ condition: () async throws -> Bool
) async throws {
    let end = ContinuousClock.now + limit
    var pause = Duration.milliseconds(10)
    var start = ContinuousClock.now
    while try await !condition() {
        guard ContinuousClock.now < end else {
            throw WaitTimeout(description: "timed out waiting for: \(description)")
        }
        try await Task.sleep(for: max(pause, min(start.duration(to: .now) * 3, .seconds(1))))
        start = .now
        pause = min(pause * 1.5, .milliseconds(250))
    }
}
