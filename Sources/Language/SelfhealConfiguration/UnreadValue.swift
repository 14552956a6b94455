// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// A setting or a parameter that the configuration gives, but whose variable or file this process lacks.
package struct UnreadValue: Hashable, Sendable {
    let name: String
    /// The runbook of a parameter, or `nil` for a setting.
    let runbook: String?

    package init(_ name: String, parameterOf runbook: String?) {
        (self.name, self.runbook) = (name, runbook)
    }

    /// Returns those of the top level and of each cluster, given the scalars that could not be expanded.
    static func all(in tree: YAMLNode, broken: Set<SourceSpan>) -> Set<Self> {
        func unread(in values: YAMLNode?, of runbook: String?) -> [Self] {
            (values?.mapping ?? []).filter { broken.contains($0.value.span) }.map {
                Self($0.key.text, parameterOf: runbook)
            }
        }
        var found = Set<Self>()
        for site in [tree] + (tree["clusters"]?.mapping ?? []).map(\.value) {
            found.formUnion(unread(in: site["settings"], of: nil))
            for runbook in ["defaults", "fixed_parameters"].flatMap({ site[$0]?.mapping ?? [] }) {
                found.formUnion(unread(in: runbook.value, of: runbook.key.text))
            }
        }
        return found
    }
}
