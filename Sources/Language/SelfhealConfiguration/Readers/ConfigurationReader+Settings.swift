// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the site values for runbooks: `settings.NAME`, `clusters.NAME` and parameter defaults.
extension ConfigurationReader {
    func givenSettings(_ reader: inout MappingReader) -> [GivenSetting] {
        let pairs = reader.named("settings", "a mapping of names to values") ?? []
        return pairs.compactMap { pair in
            // The name follows a dot in expressions.
            guard Characters.isExpressionName(pair.name.value) else {
                self.sink.report(.badSettingName(pair.name.value, at: pair.name.span))
                return nil
            }
            return reader.text(pair.value, pair.name.value).map { GivenSetting(name: pair.name, value: $0) }
        }
    }

    func givenDefaults(_ root: inout MappingReader) -> [GivenDefault] {
        let runbooks = root.named("defaults", "a mapping of runbooks to their parameters") ?? []
        return runbooks.flatMap { runbook, node -> [GivenDefault] in
            let help = "write \(runbook.value): { PARAMETER: VALUE }"
            guard
                let reader = MappingReader(
                    node,
                    what: "'\(runbook.value)'",
                    keys: .userDefined,
                    sink: self.sink,
                    help: help
                )
            else {
                return []
            }
            return (node.mapping ?? []).compactMap { pair in
                reader.text(pair.value, pair.key.text).map { value in
                    GivenDefault(runbook: runbook, name: Spanned(pair.key.text, at: pair.key.span), value: value)
                }
            }
        }
    }

    /// Returns `nil` if there are none, so that such bindings keep their digests.
    func otherClusters(_ reader: inout MappingReader) -> [NamedCluster]? {
        let pairs = reader.named("clusters", "a mapping of names to clusters") ?? []
        let clusters = pairs.compactMap { pair -> NamedCluster? in
            let what = "cluster '\(pair.name.value)'"
            let help = "write \(pair.name.value): { id: THE_CLUSTERS_ID }"
            guard let key = self.name(pair.name, "cluster"),
                let inner = MappingReader(pair.value, what: what, keys: .otherCluster, sink: self.sink, help: help)
            else {
                return nil
            }
            defer { inner.finish() }
            return NamedCluster(
                key: key.value,
                name: inner.text("name").flatMap { self.name($0, "cluster") }?.value ?? key.value,
                id: inner.text("id")?.value ?? "",
                datacenter: inner.text("datacenter")?.value ?? ""
            )
        }
        return clusters.isEmpty ? nil : clusters.sorted { $0.key < $1.key }
    }
}
