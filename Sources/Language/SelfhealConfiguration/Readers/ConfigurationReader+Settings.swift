// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads the site values for runbooks: `settings.NAME`, parameter defaults and fixed parameters.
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

    func givenValues(_ root: inout MappingReader, areFixed: Bool) -> [GivenDefault] {
        let runbooks =
            root.named(areFixed ? "fixed_parameters" : "defaults", "a mapping of runbooks to their parameters") ?? []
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
                    GivenDefault(
                        runbook: runbook,
                        name: Spanned(pair.key.text, at: pair.key.span),
                        value: value,
                        isFixed: areFixed
                    )
                }
            }
        }
    }
}
