// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Boxes a large, rarely present value, so that it takes only a pointer when it is absent.
///
/// It is public for the same reason as ``Spanned``.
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
