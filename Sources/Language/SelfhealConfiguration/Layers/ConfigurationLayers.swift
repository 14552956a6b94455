// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunbookSource
import RunbookYAML

/// Merges the layers of a configuration.
///
/// From lowest to highest precedence they are `base_config:`, the `include:` files in order, the file itself, the
/// chosen environment's entry in `environments:`, that environment's own file, `consul.layers`, and `--set`.
/// ``LayerMerge`` defines the merge rules.
struct ConfigurationLayers {
    /// The maximum depth of nested includes.
    static let depthLimit = 8
    /// The maximum total number of files.
    static let fileLimit = 64

    /// The keys that control layering, which are not part of the result.
    static let keys = ["base_config", "environments", "include"] + Self.namedEnvironments
    /// The environments that may be top-level keys.
    static let namedEnvironments = ["development", "production", "staging"]

    private struct Overlay {
        let environment: String
        let tree: YAMLNode
    }

    let sources: ConfigurationSources
    private(set) var directories: LocalDirectories
    private(set) var files: [SourceFile] = []
    private(set) var sought: [String] = []
    private(set) var environment: String?
    private(set) var external = ExternalAccess()
    /// The layers from Consul, whose diagnostics are kept apart because they cannot affect the store.
    private(set) var consul = ConsulLayers()
    /// The names of the environments that have overrides, sorted.
    var environments: [String] { self.known.sorted() }
    private var known: Set<String> = []
    private let sink = DiagnosticSink()
    /// The YAML diagnostics of all files.
    private var syntax: [Diagnostic] = []
    private var overlays: [Overlay] = []

    init(_ sources: ConfigurationSources, directories: LocalDirectories) {
        self.sources = sources
        self.directories = directories
    }

    var diagnostics: [Diagnostic] { self.syntax + self.sink.diagnostics }

    /// Merges all layers without expanding references, or returns `nil` if they cannot be merged.
    mutating func assemble(_ main: YAMLDocument) -> YAMLNode? {
        self.sought.append(main.file.path)
        self.files.append(MaskedSource.masking(main))
        if let diagnostic = Diagnostic.ansibleInventory(main) {
            self.sink.report(diagnostic)
            return nil
        }
        self.syntax += MaskedSource.diagnostics(of: main)
        guard let root = main.root else {
            return nil
        }
        if let diagnostic = Diagnostic.foreign(root) {
            self.sink.report(diagnostic)
            return nil
        }
        guard root.mapping != nil else {
            return root
        }
        var tree = self.flatten(root, chain: [self.path(of: main)])
        let base = tree
        self.applyEnvironment(to: &tree, main)
        if let environment = self.environment {
            for diagnostic in InheritedNodes.diagnostics(of: environment, base: base, merged: tree) {
                self.sink.report(diagnostic)
            }
        }
        let settings = SettingArguments(self.sources.settings, self.sink)
        if let file = settings.file {
            self.files.append(file)
            self.directories.others[file.path] = "."
        }
        let servers = settings.layers.reduce(tree.keeping(ExternalServers.sections)) {
            self.override($1.keeping(ExternalServers.sections), upon: $0)
        }
        self.external = ExternalAccess(servers, self.sources, directories: self.directories)
        self.consul.apply(to: &tree, from: self.external)
        self.files += self.consul.files
        for setting in settings.layers {
            tree = self.override(self.withoutLayerKeys(setting), upon: tree)
        }
        // Report missing keys against the main file.
        tree.span = root.span
        return tree
    }

    /// Returns the path by which another file would refer to the main file.
    private func path(of main: YAMLDocument) -> String {
        self.directories.resolve(main.file.path.split(separator: "/").last.map { String($0) } ?? main.file.path)
    }

    private func merge(_ lower: YAMLNode, _ upper: YAMLNode) -> YAMLNode {
        LayerMerge(sink: self.sink).merge(lower, upper, at: [])
    }

    /// Merges an override layer, in which `null` may remove a key that is absent.
    private func override(_ upper: YAMLNode, upon lower: YAMLNode) -> YAMLNode {
        LayerMerge(sink: self.sink, allowsRemovingAbsentKeys: true).merge(lower, upper, at: [])
    }

    // MARK: One file

    /// Merges a file with its base and includes, and saves its environment overlays for later.
    private mutating func flatten(_ root: YAMLNode, chain: [String]) -> YAMLNode {
        guard
            var reader = MappingReader(
                root,
                what: "the configuration",
                keys: SelfhealConfiguration.keys,
                sink: self.sink
            )
        else {
            return root
        }
        var tree = YAMLNode(kind: .mapping([]), span: root.span)
        if let base = self.mapping("base_config", &reader) {
            tree = self.merge(tree, self.withoutLayerKeys(base))
        }
        for path in reader.texts("include") ?? [] {
            if let included = self.include(path, chain: chain) {
                tree = self.merge(tree, included)
            }
        }
        for (name, node) in reader.named("environments", "a mapping of environment names to overrides") ?? [] {
            if let node = self.mapping(node, "environment '\(name.value)'") {
                self.add(name.value, node)
            }
        }
        for name in Self.namedEnvironments {
            if let node = self.mapping(name, &reader) {
                self.add(name, node)
            }
        }
        var body = root
        body.kind = .mapping((root.mapping ?? []).filter { !Self.keys.contains($0.key.text) })
        return self.merge(tree, body)
    }

    private mutating func add(_ environment: String, _ overlay: YAMLNode) {
        self.known.insert(environment)
        self.overlays.append(Overlay(environment: environment, tree: self.withoutLayerKeys(overlay)))
    }

    private func mapping(_ key: String, _ reader: inout MappingReader) -> YAMLNode? {
        reader.take(key).flatMap { self.mapping($0, "'\(key)'") }
    }

    /// Returns the node if it is a mapping, and reports it otherwise.
    private func mapping(_ node: YAMLNode, _ what: String) -> YAMLNode? {
        MappingReader(node, what: what, keys: .userDefined, sink: self.sink).map { _ in node }
    }

    /// Removes the layering keys from an overlay, which may not include further files.
    private func withoutLayerKeys(_ node: YAMLNode) -> YAMLNode {
        guard let pairs = node.mapping else {
            return node
        }
        var node = node
        node.kind = .mapping(
            pairs.filter { pair in
                guard Self.keys.contains(pair.key.text) || pair.key.text == "environment" else {
                    return true
                }
                self.sink.report(.misplacedLayerKey(pair.key.text, at: pair.key.span))
                return false
            }
        )
        return node
    }

    private mutating func include(_ name: Spanned<String>, chain: [String]) -> YAMLNode? {
        let path = self.directories.resolve(name)
        if let index = chain.firstIndex(where: { Self.normal($0) == Self.normal(path) }) {
            self.sink.report(.includeCycle(Array(chain[index...]) + [path], at: name.span))
            return nil
        }
        guard chain.count <= Self.depthLimit, self.files.count < Self.fileLimit else {
            self.sink.report(.tooManyFiles(depth: Self.depthLimit, files: Self.fileLimit, at: name.span))
            return nil
        }
        switch self.read(path) {
        case .success(let root): return root.map { self.flatten($0, chain: chain + [path]) }
        case .failure(let problem):
            self.sink.report(.unreadableLayer(path, problem.reason, at: name.span))
            return nil
        }
    }

    /// Normalizes a path such as `a/./b/../c` to `a/c`, so that a file has one name.
    private static func normal(_ path: String) -> String {
        var parts: [Substring] = []
        for part in path.split(separator: "/") where part != "." {
            if part == "..", let last = parts.last, last != ".." {
                parts.removeLast()
            } else {
                parts.append(part)
            }
        }
        return (path.hasPrefix("/") ? "/" : "") + parts.joined(separator: "/")
    }

    /// Reads a file's mapping.
    ///
    /// The result is `nil` if it has none, which has been reported.
    private mutating func read(_ path: String) -> Result<YAMLNode?, ConfigurationSources.Unreadable> {
        if !self.sought.contains(path) {
            self.sought.append(path)
        }
        return self.sources.read(path).map { bytes in
            let document = YAMLDocument.parse(path: path, bytes: bytes, features: .configuration)
            if !self.files.contains(where: { $0.path == path }) {
                self.files.append(MaskedSource.masking(document))
            }
            self.directories.others[path] = LocalDirectories.directory(of: path)
            self.syntax += MaskedSource.diagnostics(of: document)
            return document.root.flatMap { self.mapping($0, "'\(path)'") }
        }
    }

    // MARK: Environments

    private mutating func applyEnvironment(to tree: inout YAMLNode, _ main: YAMLDocument) {
        guard let name = self.environmentName(tree) else {
            return
        }
        self.environment = name.value
        if self.sources.overlay != nil {
            let key = YAMLScalar(text: "environment", style: .plain, span: name.span)
            let value = YAMLNode(
                kind: .scalar(YAMLScalar(text: name.value, style: .doubleQuoted, span: name.span)),
                span: name.span
            )
            tree = self.merge(tree, YAMLNode(kind: .mapping([YAMLPair(key: key, value: value)]), span: name.span))
        }
        let file = self.directories.resolve(Self.overlayName(of: main.file.path, name.value))
        var isThere = self.apply(name.value, to: &tree)
        switch self.read(file) {
        case .success(let root):
            isThere = true
            if let root {
                tree = self.override(self.flatten(root, chain: [self.path(of: main), file]), upon: tree)
                _ = self.apply(name.value, to: &tree)
            }
        case .failure(let problem) where problem.isMissing: break
        case .failure(let problem): self.sink.report(.unreadableLayer(file, problem.reason, at: name.span))
        }
        // A file may name its environment without any overrides, but an explicitly requested one must have some.
        guard !isThere else {
            return
        }
        if self.sources.overlay != nil {
            let path = SourceSpan.wholeFile(main.file.path)
            self.sink.report(.nothingForEnvironment(name.value, file: file, known: self.environments, at: path))
        } else if !Self.namedEnvironments.contains(name.value),
            let typo = DidYouMean.typo(for: name.value, among: self.known.union(Self.namedEnvironments).sorted())
        {
            // A typo would silently skip the environment's overrides, including the production checks.
            self.sink.report(
                .nothingForEnvironment(name.value, file: file, known: self.environments, at: name.span, typo: typo)
            )
        }
    }

    private mutating func environmentName(_ tree: YAMLNode) -> Spanned<String>? {
        let name: Spanned<String>
        if let overlay = self.sources.overlay {
            let file = SourceFile(path: "--environment", text: overlay)
            self.files.append(file)
            name = Spanned(overlay, at: file.wholeSpan)
        } else if let node = tree["environment"], let scalar = node.scalar, !node.isNull {
            name = Spanned(scalar.text, at: node.span)
        } else {
            return nil
        }
        guard Characters.isName(name.value) else {
            self.sink.report(.badConfiguredName(name.value, what: "environment", at: name.span))
            return nil
        }
        return name
    }

    /// Applies and removes an environment's overlays, with those of later files last.
    private mutating func apply(_ environment: String, to tree: inout YAMLNode) -> Bool {
        let found = self.overlays.filter { $0.environment == environment }
        self.overlays.removeAll { $0.environment == environment }
        for overlay in found {
            tree = self.override(overlay.tree, upon: tree)
        }
        return !found.isEmpty
    }

    /// Returns the name of an environment's file, such as `selfheal.production.yaml` for `selfheal.yaml`.
    private static func overlayName(of path: String, _ environment: String) -> String {
        let name = path.split(separator: "/").last ?? "selfheal.yaml"
        guard let dot = name.lastIndex(of: "."), dot != name.startIndex else {
            return "\(name).\(environment)"
        }
        return "\(name[..<dot]).\(environment)\(name[dot...])"
    }
}
