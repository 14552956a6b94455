// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Runs a program without input or output, and waits for it to exit.
///
/// - Returns: Its exit status, or the negated number of the signal that killed it.
/// - Throws: `POSIXError` if it cannot be started.
package func runProgram(_ program: String, _ arguments: [String]) async throws -> Int32 {
    try await TestProcess(program, arguments).end().status
}
