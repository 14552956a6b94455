// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// Finds the lists to which an environment adds its own nodes without mentioning the nodes that it inherits.
enum InheritedNodes {
    /// Compares a configuration before and after an environment's layers were applied.
    static func diagnostics(
        of environment: String,
        base: YAMLNode,
        merged: YAMLNode,
        at path: [String] = []
    ) -> [Diagnostic] {
        guard let inherited = base.sequence, let all = merged.sequence else {
            return (base.mapping ?? []).flatMap { pair -> [Diagnostic] in
                guard let value = merged[pair.key.text] else { return [] }
                return self.diagnostics(of: environment, base: pair.value, merged: value, at: path + [pair.key.text])
            }
        }
        // A node that the environment names has new source positions, so it differs even if its values are the same.
        guard path != ["people"], LayerMerge.isNamedList(path), all.count > inherited.count,
            all.starts(with: inherited), let name = inherited.first.flatMap(LayerMerge.name)
        else {
            return []
        }
        return [.inheritedNodes(name, count: inherited.count, in: environment, at: all[inherited.count].span)]
    }
}

extension LoadedConfiguration {
    /// Makes inherited nodes an error, for the commands that start changes or check the files.
    ///
    /// The daemon only warns, because it must go on watching.
    package mutating func refuseInheritedNodes() {
        for index in self.diagnostics.indices where self.diagnostics[index].code == Diagnostic.Code(597) {
            self.diagnostics[index].severity = .error
            (self.configuration, self.partial) = (nil, nil)
        }
    }

    package var inheritsNodes: Bool {
        self.diagnostics.contains { $0.code == Diagnostic.Code(597) }
    }
}
