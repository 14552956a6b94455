// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunbookSource

/// An entry of a runbook's own `outputs`.
package struct RunbookOutputSyntax: Sendable {
    package var name: Spanned<String>
    /// `nil` if it could not be parsed, which has been reported.
    package var kind: Spanned<CallOutputs.Kind>?
    package var values: [Spanned<String>] = []
    /// `nil` if it is missing, which has been reported.
    package var value: ExpressionSyntax?
}
