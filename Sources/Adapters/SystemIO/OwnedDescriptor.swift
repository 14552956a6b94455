// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// A file descriptor that is closed when its owner is destroyed.
package struct OwnedDescriptor: ~Copyable, Sendable {
    package let number: CInt

    package init(number: CInt) {
        self.number = number
    }

    deinit {
        close(self.number)
    }
}
