// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// The keys that only a `file` step has; the others, with the content as the input, are those of ``RunSyntax``.
package struct FileSyntax: Sendable {
    /// `nil` if it is missing or invalid, which has been reported.
    package var path: TemplateSyntax?
    /// Four octal digits.
    package var mode: Spanned<String>?
    package var owner: TemplateSyntax?
    package var group: TemplateSyntax?
    package var validation: TemplateSyntax?
}
