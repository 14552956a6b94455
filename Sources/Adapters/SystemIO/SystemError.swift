// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Returns the system's description of an `errno` value.
package func systemErrorText(_ code: Int32) -> String {
    // glibc 2.32 and later keep the text per thread.
    unsafe strerror(code).map { unsafe String(cString: $0) } ?? "error \(code)"
}
