// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A value and where it was written.
///
/// It is public, like the places that it is made of, though nobody outside uses it: the compiler copies into other modules only what is
/// public, and a runbook has dozens of these for each step.
public struct Spanned<Value: Sendable>: Sendable {
    public let value: Value
    public let span: SourceSpan

    @inlinable
    public init(_ value: Value, at span: SourceSpan) {
        self.value = value
        self.span = span
    }
}

extension Spanned: Equatable where Value: Equatable {}
extension Spanned: Hashable where Value: Hashable {}
