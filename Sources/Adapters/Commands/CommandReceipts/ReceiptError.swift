// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The reason that a command cannot be sent.
///
/// It is thrown before anything leaves the engine. A host's refusal is a ``ReceiptAnswer``, not an error.
package struct ReceiptError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: String, Hashable, Sendable {
        case malformedName
        case containsNUL
        case tooLarge
        case outOfRange
        case ownedByShell
    }

    package var code: Code
    /// The problem, its location and the fix.
    package var message: String

    package var description: String {
        self.message
    }
}
