// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

extension Diagnostic {
    package static func badEndpoint(_ problem: String, at span: SourceSpan, help: String) -> Self {
        self.error(550, problem, at: span, help: help)
    }
}
