// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Writes an executable file.
///
/// A child process writes it. If this process opened the file, the child of a parallel test could inherit the
/// descriptor, and Linux refuses to execute a file that is open for writing.
///
/// - Throws: `POSIXError` if it cannot be written.
package func writeProgram(_ text: String, to path: String) async throws {
    guard try await runProgram("/bin/sh", ["-c", #"printf %s "$1" >"$2" && chmod 755 "$2""#, "sh", text, path]) == 0
    else {
        throw POSIXError(.EIO, userInfo: [NSFilePathErrorKey: path])
    }
}
