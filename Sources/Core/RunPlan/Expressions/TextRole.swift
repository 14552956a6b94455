// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The use of a rendered template, which decides how values are inserted into it.
package enum TextRole: Hashable, Sendable {
    case plain
    /// An argument of a command, or the value of an environment variable.
    case argument
    /// `HOST` or `HOST:PORT`, in which an IPv6 address needs brackets before a port.
    case address
    case url
    /// The path and the query of a URL.
    case path
}
