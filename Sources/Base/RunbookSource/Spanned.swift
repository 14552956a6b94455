// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A value and its source position.
///
/// It is public, like the span types, only because the compiler inlines nothing else across modules, and a runbook has
/// dozens of these per step.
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
