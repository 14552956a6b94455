// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunbookSource

/// An entry of a step's `outputs` or of a gate's `inputs`.
package struct DeclaredValueSyntax: Sendable {
    package var name: Spanned<String>
    /// `nil` if it could not be parsed, which has been reported.
    package var kind: Spanned<DeclaredType.Kind>?
    package var values: [Spanned<String>] = []
    package var valuesFrom: ExpressionSyntax?
    /// Whether `values_from` is present, even if it could not be parsed.
    package var hasValuesFrom = false
    package var source: Spanned<String>?
    package var defaultValue: Spanned<String>?
    package var description: String?
}
