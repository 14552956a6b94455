// Selfheal
// SPDX-License-Identifier: Apache-2.0

package struct WaitTimeout: Error, CustomStringConvertible {
    package let description: String
}

/// Polls a condition that nothing signals, such as the state of a file or of another program.
///
/// The pauses grow, because many conditions start a program.
///
/// - Throws: ``WaitTimeout`` after the time limit, which only a broken test reaches.
package func waitUntil(
    _ description: String,
    within limit: Duration = .seconds(180),
    _ condition: () async throws -> Bool
) async throws {
    let end = ContinuousClock.now + limit
    var pause = Duration.milliseconds(10)
    while try await !condition() {
        guard ContinuousClock.now < end else {
            throw WaitTimeout(description: "timed out waiting for: \(description)")
        }
        try await Task.sleep(for: pause)
        pause = min(pause * 1.5, .milliseconds(250))
    }
}
