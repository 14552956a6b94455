// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A large value that is seldom given: where it is not, it takes the room of a pointer.
///
/// It is public for the reason that ``Spanned`` is.
@propertyWrapper
public enum OutOfLine<Value: Sendable>: Sendable {
    case absent
    indirect case given(Value)

    @inlinable
    public init(wrappedValue: Value?) {
        self = wrappedValue.map { .given($0) } ?? .absent
    }

    @inlinable public var wrappedValue: Value? {
        get { if case .given(let value) = self { value } else { nil } }
        set { self = Self(wrappedValue: newValue) }
    }
}
