// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// A file that exists only in memory, and only while its descriptor is open.
package struct MemoryFile {
    /// It is closed on exec.
    package let descriptor: Int32

    package init(descriptor: Int32) {
        self.descriptor = descriptor
    }

    package init?(_ bytes: [UInt8]) {
        self.descriptor = clinux_memory_file("selfheal")
        guard self.descriptor >= 0 else {
            return nil
        }
        guard write(self.descriptor, bytes, bytes.count) == bytes.count else {
            close(self.descriptor)
            return nil
        }
    }

    package var path: String {
        "/proc/self/fd/\(self.descriptor)"
    }
}
