// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunbookSource
import RunbookYAML
import WatchSettings

/// A runbook under `watch.autonomy`, and the clusters that its entry names.
package struct AutonomyNames: Hashable, Sendable {
    package let runbook: Spanned<String>
    package var clusters: [Spanned<String>] = []
}

/// Reads `watch.autonomy`, which replaces the `autonomy` of runbooks.
extension ConfigurationReader {
    /// `checksClusters` is false if the clusters could not be read, so that their names are unknown.
    func chooseAutonomy(
        _ entries: [(name: Spanned<String>, value: YAMLNode)],
        _ reader: MappingReader,
        _ site: inout SelfhealConfiguration,
        checksClusters: Bool
    ) {
        for (runbook, node) in entries {
            var names = AutonomyNames(runbook: runbook)
            if let pairs = node.mapping {
                var choices: [String: Autonomy] = [:]
                for pair in pairs {
                    let autonomy = self.autonomy(pair.value, of: pair.key.text, reader)
                    if let cluster = (try? site.selecting(pair.key.text))?.inventory.clusterName {
                        choices[cluster] = autonomy
                        names.clusters.append(Spanned(cluster, at: pair.key.span))
                    } else if checksClusters {
                        let name = Spanned(pair.key.text, at: pair.key.span)
                        self.sink.report(.autonomyInUnknownCluster(name, known: site.clusters.map(\.clusterName)))
                    }
                }
                site.watch.autonomy[runbook.value] = .byCluster(choices)
            } else if let autonomy = self.autonomy(node, of: runbook.value, reader) {
                site.watch.autonomy[runbook.value] = .everywhere(autonomy)
            }
            site.autonomyNames.append(names)
        }
    }

    private func autonomy(_ node: YAMLNode, of key: String, _ reader: MappingReader) -> Autonomy? {
        guard let word = reader.text(node, key) else {
            return nil
        }
        let autonomy = Autonomy(rawValue: word.value)
        if autonomy == nil {
            reader.refuse(word, for: "autonomy", known: Autonomy.allCases.map(\.rawValue))
        }
        return autonomy
    }
}
