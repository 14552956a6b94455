// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

extension Diagnostic {
    static func duplicateCluster(_ name: String, at span: SourceSpan) -> Self {
        self.error(
            589,
            "two clusters are named '\(name)'",
            at: span,
            help: "give each its own key and 'name'; the default cluster is named by 'cluster: { name: … }'"
        )
    }
}
