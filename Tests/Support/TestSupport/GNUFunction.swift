// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Looks up a function of the C library that Swift's Glibc module omits, because it needs `_GNU_SOURCE`.
package func gnuFunction<Function>(_ name: String, as type: Function.Type) -> Function {
    guard let symbol = dlsym(nil, name) else {
        preconditionFailure("the C library has no \(name); the tests need glibc 2.34 or later")
    }
    return unsafeBitCast(symbol, to: type)
}
