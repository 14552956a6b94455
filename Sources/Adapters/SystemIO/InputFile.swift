// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// The whole standard input of a child process, as an anonymous file in memory.
///
/// Writing to a pipe fails if the child exits first. That raises SIGPIPE, or else swift-subprocess aborts this process.
/// A pipe that is filled in advance, as for plug-ins, holds only 1 MiB by default, and a script can be larger.
package enum InputFile {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    /// Returns a descriptor at the start of `bytes`, which the caller must close.
    package static func open(holding bytes: [UInt8]) throws(Failure) -> CInt {
        let file = unsafe clinux_memory_file("input")
        guard file >= 0, unsafe pwrite(file, bytes, bytes.count, 0) == bytes.count else {
            let reason = systemErrorText(errno)
            if file >= 0 {
                close(file)
            }
            throw Failure(description: "the input of a program cannot be buffered: \(reason)")
        }
        return file
    }
}
