// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunbookSource
import RunbookYAML

/// Merges the YAML documents that `consul.layers` names over the configuration files.
struct ConsulLayers {
    static let limit = 16

    /// The keys that only files may set: operators must find the store, and the servers, while Consul is down.
    private static let refusedKeys = ExternalServers.sections.union(
        ConfigurationLayers.keys + ["store", "environment"]
    )

    private(set) var files: [SourceFile] = []
    private(set) var keys: Set<ExternalKey> = []
    /// The entries of `consul.layers` that could not be read.
    private(set) var unread: Set<SourceSpan> = []
    private let sink = DiagnosticSink()

    var diagnostics: [Diagnostic] { self.sink.diagnostics }

    mutating func apply(to tree: inout YAMLNode, from access: ExternalAccess) {
        for name in access.layers {
            let key = ExternalKey.consul(name.value)
            self.keys.insert(key)
            switch access.read(key) {
            case .success(let text):
                if let layer = self.parse(text, named: key.name) {
                    tree = LayerMerge(sink: self.sink, allowsRemovingAbsentKeys: true).merge(tree, layer, at: [])
                }
            case .failure(let problem):
                self.unread.insert(name.span)
                self.sink.report(.unreadableConsulLayer(key, problem.reason, at: name.span))
            }
        }
    }

    private mutating func parse(_ text: String, named name: String) -> YAMLNode? {
        let document = YAMLDocument.parse(path: name, bytes: Array(text.utf8), features: .configuration)
        self.files.append(MaskedSource.masking(document))
        for diagnostic in MaskedSource.diagnostics(of: document) {
            self.sink.report(diagnostic)
        }
        guard let root = document.root,
            MappingReader(root, what: "'\(name)'", keys: .userDefined, sink: self.sink) != nil
        else {
            return nil
        }
        let keys = (root.mapping ?? []).map(\.key)
        for key in keys where Self.refusedKeys.contains(key.text) {
            self.sink.report(.notInConsulLayer(key.text, at: key.span))
        }
        return root.keeping(Set(keys.map(\.text)).subtracting(Self.refusedKeys))
    }
}

extension SourceSpan {
    var isInConsulLayer: Bool { self.path.hasPrefix("consul:") }
}
