// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Replaces `${NAME}`, `${file:PATH}`, `${vault:PATH#KEY}` and `${consul:KEY}` with their values.
///
/// A replacement is plain text and cannot add keys or lists. Unsupported sections are not expanded, so their variables
/// may be missing.
struct EnvironmentExpansion {
    /// One replaced reference.
    struct Substitution {
        /// The bytes of the value in the expanded text.
        let range: Range<Int>
        /// The name of the variable, or the whole reference, such as `file:PATH`.
        let name: String

        var isFile: Bool { self.name.hasPrefix("file:") }
        var isFromVault: Bool { self.name.hasPrefix("vault:") }
    }

    let environment: [String: String]
    let directories: LocalDirectories
    let read: ConfigurationSources.Reader
    private let external: ExternalAccess
    /// The section, `vault` or `consul`, that is being expanded.
    private var serverSection: String?
    /// Whether the values that are being expanded are below one of ``keysOfLongTexts``.
    private var isInLongText = false
    /// All referenced values in Vault and Consul, whether they are expanded or read when they are needed.
    private(set) var externalKeys: Set<ExternalKey> = []
    /// The scalars for which Vault or Consul provided no value.
    private(set) var unreadExternal: Set<SourceSpan> = []
    /// The files that references name, whether or not they are there.
    private(set) var secretFiles: [String] = []
    var diagnostics: [Diagnostic] = []
    /// All referenced variables, whether or not they are set.
    private(set) var variables: Set<String> = []
    /// The variables that hold a password, a token or a passphrase, and are read only when it is needed.
    private(set) var keptVariables: Set<String> = []
    /// The locations of the secrets that are read only when they are needed.
    private(set) var keptSources: Set<SecretSource> = []
    /// The scalars whose text came from the environment, at least in part.
    private(set) var expanded: Set<SourceSpan> = []
    /// The replaced references of each scalar, in order.
    private(set) var substitutions: [SourceSpan: [Substitution]] = [:]
    /// The scalars that could not be expanded.
    private(set) var broken: Set<SourceSpan> = []
    /// The variables that the environment does not have, and the files that cannot be read, by the scalar that names them.
    private(set) var missing: [SourceSpan: [String]] = [:]
    /// The values of secret files and variables, with their references, by the scalar that names them.
    private var secrets: [SourceSpan: [(text: String, reference: String)]] = [:]

    /// The minimum length of a secret to mask.
    ///
    /// A shorter one would match unrelated words.
    private static let minSecretBytes = 4

    init(_ sources: ConfigurationSources, directories: LocalDirectories, external: ExternalAccess) {
        self.external = external
        self.environment = sources.environment
        self.read = sources.read
        self.directories = directories
    }

    /// The secrets that stay references, by section.
    ///
    /// Passphrases stay references in every section.
    private static let keptReferences: [String: Set<String>] = [
        "kubernetes": ["token"], "kafka": ["password", "client_secret"], "endpoints": ["password", "token"],
        "jmx": ["password"], "become": ["password"],
    ]

    /// The keys below which a file may have several lines.
    private static let keysOfLongTexts: Set<String> = ["settings", "defaults", "fixed_parameters", "body"]

    /// The secret arguments of each kind of probe, which monitors keep as references too.
    private static let probeSecrets = Dictionary(
        uniqueKeysWithValues: ProbeDescriptor.generic.map { descriptor in
            (descriptor.name, Set(descriptor.arguments.filter { $0.type == .secret }.map(\.name)))
        }
    )

    /// Expands all supported sections.
    mutating func expand(_ root: YAMLNode) -> YAMLNode {
        var root = self.expand(root, skipping: UnsupportedKeys.root.union(ExternalServers.sections).union(["plugins"]))
        {
            UnsupportedKeys.inside($0)
        }
        guard var pairs = root.mapping else {
            return root
        }
        for index in pairs.indices where ExternalServers.sections.contains(pairs[index].key.text) {
            self.serverSection = pairs[index].key.text
            pairs[index].value = self.expand(pairs[index].value, skipping: [], keeping: ["token", "secret_id"])
        }
        self.serverSection = nil
        root.kind = .mapping(pairs)
        return root
    }

    /// Replaces a secret's value in a diagnostic with its reference, because a secret under the wrong key is
    /// still secret.
    func masking(_ diagnostic: Diagnostic) -> Diagnostic {
        var covered = diagnostic
        for (text, reference) in self.secrets[diagnostic.span] ?? [] where text.utf8.count >= Self.minSecretBytes {
            covered.message.replace(text, with: reference)
            covered.help?.replace(text, with: reference)
            covered.typo = nil
            covered.cause = nil
        }
        return covered
    }

    private mutating func expand(
        _ node: YAMLNode,
        skipping skipped: Set<String>,
        keeping kept: Set<String> = [],
        isMonitor: Bool = false,
        hasClusterNames: Bool = false,
        within: (_ section: String) -> Set<String> = { _ in [] }
    ) -> YAMLNode {
        var node = node
        switch node.kind {
        case .scalar(let scalar):
            node.kind = .scalar(self.expand(scalar))
        case .sequence(let elements):
            node.kind = .sequence(elements.map { self.expand($0, skipping: [], keeping: kept, isMonitor: isMonitor) })
        case .mapping(let pairs):
            node.kind = .mapping(
                pairs.map { pair in
                    guard !skipped.contains(pair.key.text) else {
                        return pair
                    }
                    // A cluster may be named like a section.
                    guard !hasClusterNames else {
                        return YAMLPair(key: pair.key, value: self.expand(pair.value, skipping: []))
                    }
                    // Only the location of these secrets is kept, so their references are not expanded.
                    guard pair.key.text != "passphrase", !kept.contains(pair.key.text) else {
                        self.noteReference(in: pair.value)
                        return pair
                    }
                    // A header may be named "token" too.
                    let isHeaders = pair.key.text == "headers"
                    let secrets = (isMonitor ? Self.probeSecrets : Self.keptReferences)[pair.key.text] ?? []
                    let wasInLongText = self.isInLongText
                    self.isInLongText = wasInLongText || Self.keysOfLongTexts.contains(pair.key.text)
                    defer { self.isInLongText = wasInLongText }
                    let value = self.expand(
                        pair.value,
                        skipping: within(pair.key.text),
                        keeping: isHeaders ? [] : kept.union(secrets),
                        isMonitor: ["monitor", "monitors", "methods"].contains(pair.key.text),
                        hasClusterNames: pair.key.text == "clusters" && kept.isEmpty && !isMonitor
                    )
                    return YAMLPair(key: pair.key, value: value)
                }
            )
        }
        return node
    }

    private mutating func expand(_ scalar: YAMLScalar) -> YAMLScalar {
        let bytes = Array(scalar.text.utf8)
        guard bytes.contains(UInt8(ascii: "$")) else {
            return scalar
        }
        var text: [UInt8] = []
        var isWhole = false
        var substitutions: [Substitution] = []
        var rest = bytes[...]
        while let dollar = rest.firstIndex(of: UInt8(ascii: "$")) {
            text += rest[..<dollar]
            rest = rest[dollar...]
            if rest.starts(with: Array("$${".utf8)) {
                text += Array("${".utf8)
                rest = rest.dropFirst(3)
            } else if rest.starts(with: Array("${".utf8)) {
                let end = rest.firstIndex(of: UInt8(ascii: "}")).map { $0 + 1 } ?? bytes.endIndex
                let place = { scalar.span(ofUTF8Range: dollar..<end) }
                isWhole = dollar == 0 && end == bytes.endIndex
                // A part of a line, such as the password of a URL, cannot have several.
                let isLong = self.isInLongText && (isWhole || bytes.contains(UInt8(ascii: "\n")))
                if let value = self.value(of: rest[..<end], isLong ? .anyLines : .oneLine, in: scalar.span, at: place) {
                    self.expanded.insert(scalar.span)
                    let start = text.count
                    text += Array(WebURL.inserting(value, after: String(decoding: text, as: UTF8.self)).utf8)
                    let name = String(decoding: rest[..<end].dropFirst(2).dropLast(), as: UTF8.self)
                    substitutions.append(Substitution(range: start..<text.count, name: name))
                } else {
                    self.broken.insert(scalar.span)
                }
                rest = rest[end...]
            } else {
                text.append(rest.removeFirst())
            }
        }
        self.substitutions[scalar.span] = substitutions
        var replaced = scalar
        replaced.text = String(decoding: text + rest, as: UTF8.self)
        // A port may come from the environment, and `{ port: ${PORT} }` has to be quoted in YAML.
        if isWhole {
            replaced.style = .plain
        }
        return replaced
    }

    private mutating func value(
        of reference: ArraySlice<UInt8>,
        _ extent: SecretFile.Extent,
        in scalar: SourceSpan,
        at place: () -> SourceSpan
    ) -> String? {
        let name = String(decoding: reference.dropFirst(2).dropLast(), as: UTF8.self)
        if reference.last == UInt8(ascii: "}"), name.hasPrefix("file:"), name.utf8.count > 5 {
            return self.text(ofFile: String(name.dropFirst(5)), extent, in: scalar, at: place)
        }
        if reference.last == UInt8(ascii: "}"), ExternalKey.isIntended(by: name) {
            return self.externalValue(name, in: scalar, at: place())
        }
        guard reference.last == UInt8(ascii: "}"), Self.isName(name) else {
            let isExpression = reference.dropFirst(2).first == UInt8(ascii: "{")
            self.diagnostics.append(.badReference(isExpression: isExpression, at: place()))
            return nil
        }
        self.variables.insert(name)
        guard let value = self.environment[name] else {
            self.missing[scalar, default: []].append(name)
            self.diagnostics.append(.missingVariable(name, at: place()))
            return nil
        }
        if SecretNames.isLikelySecret(name) {
            self.secrets[scalar, default: []].append((value, "${\(name)}"))
        }
        return value
    }

    /// Records a reference that stays unexpanded and is never mixed with text.
    private mutating func noteReference(in node: YAMLNode) {
        guard let scalar = node.scalar, scalar.text.hasPrefix("${"), scalar.text.hasSuffix("}") else {
            return
        }
        let name = String(scalar.text.dropFirst(2).dropLast())
        self.keptVariables.insert(name)
        if name.hasPrefix("file:") {
            self.keptSources.insert(
                .file(self.directories.resolve(Spanned(String(name.dropFirst(5)), at: scalar.span)))
            )
        } else if let source = SecretSource(reference: scalar.text) {
            self.keptSources.insert(source)
        }
        if !ExternalKey.isIntended(by: name) {
            self.variables.insert(name)
        } else if self.externalKey(name, isKept: true, at: scalar.span) == nil {
            self.broken.insert(scalar.span)
        }
    }

    /// Parses and records a reference, or reports why it cannot be used here.
    private mutating func externalKey(_ name: String, isKept: Bool, at place: SourceSpan) -> ExternalKey? {
        guard let key = ExternalKey(name: name) else {
            self.diagnostics.append(.badExternalReference(at: place))
            return nil
        }
        guard self.serverSection == nil || isKept && self.serverSection == "consul" && key.section == "vault" else {
            self.diagnostics.append(.circularReference(key, at: place))
            return nil
        }
        guard self.external.sections.contains(key.section) else {
            self.diagnostics.append(.noServer(key.section, for: "${\(name)}", at: place))
            return nil
        }
        self.externalKeys.insert(key)
        return key
    }

    private mutating func externalValue(_ name: String, in scalar: SourceSpan, at place: SourceSpan) -> String? {
        guard let key = self.externalKey(name, isKept: false, at: place) else {
            return nil
        }
        let problem: String
        switch self.external.read(key) {
        case .failure(let unreadable): problem = unreadable.reason
        case .success(let text) where text.utf8.count > SecretFile.limit:
            problem = "it is larger than \(SecretFile.limit >> 10) KiB"
        case .success(let text):
            if key.section == "vault" || SecretNames.isLikelySecret(name) {
                self.secrets[scalar, default: []].append((text, "${\(name)}"))
            }
            return text
        }
        self.unreadExternal.insert(scalar)
        self.missing[scalar, default: []].append(name)
        self.diagnostics.append(.unreadableExternal(key, problem, at: place))
        return nil
    }

    private mutating func text(
        ofFile name: String,
        _ extent: SecretFile.Extent,
        in scalar: SourceSpan,
        at place: () -> SourceSpan
    ) -> String? {
        let path = self.directories.resolve(Spanned(name, at: scalar))
        if !self.secretFiles.contains(path) {
            self.secretFiles.append(path)
        }
        let problem: String
        var isMissing = true
        switch self.read(path) {
        case .failure(let unreadable): problem = unreadable.reason
        case .success(let bytes):
            do throws(SecretFile.Problem) {
                let text = try SecretFile.text(of: bytes, extent)
                if !text.allSatisfy(\.isWhitespace) {
                    self.secrets[scalar, default: []].append((text, "${file:\(name)}"))
                    return text
                }
                problem = "it is empty"
            } catch {
                problem = error.reason
                // A second line is a mistake that stops the daemon, so no check may pass over it.
                isMissing = (try? SecretFile.text(of: bytes, .anyLines))?.allSatisfy(\.isWhitespace) ?? true
            }
        }
        if isMissing {
            self.missing[scalar, default: []].append("file:\(path)")
        }
        self.diagnostics.append(.unreadableSecret(path, problem, at: place()))
        return nil
    }

    private static func isName(_ name: String) -> Bool {
        guard let first = name.utf8.first, !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first) else {
            return false
        }
        return name.utf8.allSatisfy { $0 == UInt8(ascii: "_") || Characters.isLetterOrDigit($0) }
    }
}
