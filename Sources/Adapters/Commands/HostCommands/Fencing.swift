// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// The switch for the fault campaign's negative control.
package enum Fencing {
    /// Whether terms and receipts keep two leaders from repeating a command; only a debug build can turn that off.
    #if DEBUG
    package static let isEnabled = getenv("SELFHEAL_TEST_NO_FENCING").map { String(cString: $0) } != "1"
    #else
    package static let isEnabled = true
    #endif
}
