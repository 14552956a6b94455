// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A value that can be used but never displayed.
///
/// Printing, interpolating, dumping or mirroring it yields only `<secret>`. It is not `Codable`, so it cannot reach a
/// journal or a reply as a field of another type. ``reveal()`` is the only accessor, which makes every use easy to find
/// in a review.
package struct Secret<Value: Sendable>: Sendable {
    private let value: Value

    package init(_ value: Value) {
        self.value = value
    }

    /// Returns the value.
    ///
    /// Use it only for the call that needs it, and never store or display it.
    package func reveal() -> Value {
        self.value
    }
}

extension Secret: Equatable where Value: Equatable {}

extension Secret: Hashable where Value: Hashable {}

extension Secret: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    package var description: String { "<secret>" }

    package var debugDescription: String { "<secret>" }

    package var customMirror: Mirror {
        Mirror(self, children: [])
    }
}
