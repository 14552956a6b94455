// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Runs a program without input or output, and waits for it to exit.
///
/// - Returns: Its exit status, or 128 plus the number of the signal that killed it.
/// - Throws: `POSIXError` if it cannot be started.
package func runProgram(_ program: String, _ arguments: [String]) throws -> Int32 {
    let status = waitForEnd(of: try startProgram(program, arguments))
    let signal = status & 0x7F
    return signal == 0 ? (status >> 8) & 0xFF : 128 + signal
}

/// Starts a program without input or output.
///
/// The caller must wait for it.
///
/// It avoids Foundation's `Process`, which waits on a run loop that hangs when tests occupy all of Swift's threads, and
/// whose children start with all signals blocked.
///
/// - Throws: `POSIXError` if it cannot be started.
package func startProgram(_ program: String, _ arguments: [String]) throws -> Int32 {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    for descriptor in 0...2 {
        posix_spawn_file_actions_addopen(&actions, Int32(descriptor), "/dev/null", O_RDWR, 0)
    }
    let words = ([program] + arguments).map { strdup($0) } + [nil]
    defer {
        for word in words {
            free(word)
        }
    }
    var process = pid_t()
    let failure = posix_spawn(&process, program, &actions, nil, words, environ)
    guard failure == 0 else {
        throw POSIXError(POSIXErrorCode(rawValue: failure) ?? .EIO)
    }
    return process
}

/// Waits for a child to exit, and reaps it.
///
/// - Returns: The `waitpid` status, or -1 if it is not our child.
@discardableResult
package func waitForEnd(of process: Int32) -> Int32 {
    var status: Int32 = -1
    while waitpid(process, &status, 0) < 0, errno == EINTR {}
    return status
}
