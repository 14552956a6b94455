// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

extension Diagnostic {
    package static func fallbackCycle(_ chain: [String], at span: SourceSpan) -> Self {
        self.error(
            556,
            "the fallbacks form a cycle: \(chain.joined(separator: " → "))",
            at: span,
            help: "remove one 'fallback', or name another channel"
        )
    }
}
