// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// A configured jump host.
struct JumpHost {
    let name: Spanned<String>
    let access: SSHAccess
}

/// The requested jump hosts, by the name of the destination.
final class JumpRequests {
    var jumps: [String: [Spanned<String>]] = [:]
}

extension ConfigurationReader {
    private static let jumpLimit = 3

    func jumpHost(_ name: Spanned<String>, _ node: YAMLNode, _ defaults: DefaultAccess) -> JumpHost? {
        guard self.name(name, "jump host") != nil, node.mapping != nil else {
            _ = MappingReader(node, what: "jump host '\(name.value)'", keys: .nodeSSH, sink: self.sink)
            return nil
        }
        guard let address = node.mapping?.first(where: { $0.key.text == "address" })?.value.scalar?.text else {
            _ = MappingReader(node, what: "jump host '\(name.value)'", keys: .nodeSSH, sink: self.sink).map { reader in
                var reader = reader
                _ = reader.require("address", because: "add its address, such as address: bastion.example.com")
            }
            return nil
        }
        var own = defaults
        own.jump = nil
        own.become = BecomeSettings()
        own.becomeByRole = [:]
        return self.access(to: name.value, node, host: address, at: name.span, own).map { access in
            JumpHost(name: name, access: access)
        }
    }

    /// Returns the nodes with their jump chains resolved.
    ///
    /// A hop can be a jump host or another node.
    func withJumps(_ nodes: [Node], _ defaults: DefaultAccess) -> [Node] {
        var places: [String: SSHAccess] = [:]
        for node in nodes {
            places[node.name.text] = node.ssh
        }
        for host in defaults.jumpHosts {
            if nodes.contains(where: { $0.name.text == host.name.value }) {
                self.sink.report(.jumpHostNamedLikeNode(host.name.value, at: host.name.span))
            }
            places[host.name.value] = host.access
        }
        return nodes.map { node in
            var node = node
            if node.ssh != nil, let jumps = self.wanted.jumps[node.name.text] {
                node.ssh?.jumps = self.way(over: jumps, to: node.name.text, places)
            }
            return node
        }
    }

    private func way(
        over jumps: [Spanned<String>],
        to name: String,
        _ places: [String: SSHAccess]
    ) -> [JumpAccess]? {
        var names: [String] = []
        var next: [Spanned<String>]? = jumps
        var seen: Set<String> = [name]
        // Each round moves one hop closer to the engine, and no hop may repeat.
        while let hops = next, let first = hops.first {
            for hop in hops.reversed() {
                guard places[hop.value] != nil else {
                    self.sink.report(.unknownJump(hop.value, known: places.keys.sorted(), at: hop.span))
                    return nil
                }
                guard seen.insert(hop.value).inserted else {
                    self.sink.report(.jumpLoop(hop.value, to: name, at: hop.span))
                    return nil
                }
                names.insert(hop.value, at: 0)
            }
            guard names.count <= Self.jumpLimit else {
                self.sink.report(.tooManyJumps(names.count, to: name, at: first.span))
                return nil
            }
            next = self.wanted.jumps[first.value]
        }
        return names.compactMap { name in places[name].map { JumpAccess(name: name, access: $0) } }
    }

    // MARK: Credentials and user

    /// Reads `known_hosts`, relative to the configuration's directory.
    func knownHosts(_ reader: inout MappingReader) -> String? {
        reader.text("known_hosts").map { self.directories.resolve($0) }
    }

    func proof(_ reader: inout MappingReader, _ defaults: SSHCredentials = SSHCredentials()) -> SSHCredentials {
        let hasOwnFile = reader.pair("identity_file") != nil
        let passphrase = reader.text("passphrase").flatMap { self.secretSource($0, "a passphrase") }
        var proof = SSHCredentials(passphrase: passphrase ?? (hasOwnFile ? nil : defaults.passphrase))
        proof.signer = self.signer(&reader, inherited: hasOwnFile ? nil : defaults.signer)
        guard let pair = reader.pair("agent") else {
            proof.agent = hasOwnFile ? nil : defaults.agent
            proof.wantsAgent = !hasOwnFile && defaults.wantsAgent
            return proof
        }
        let key = reader.text("public_key")
        let word = reader.text(pair.value, "agent")
        guard let word, word.value != "false" else {
            return proof
        }
        proof.wantsAgent = true
        guard let key else {
            self.sink.report(.agentWithoutKey(at: pair.key.span))
            return proof
        }
        if let problem = HostKey.problem(withKeyOrCertificate: key.value) {
            self.sink.report(.badPublicKey(problem, at: key.span))
            return proof
        }
        let socket = word.value == "true" ? nil : self.directories.resolve(word)
        proof.agent = AgentAccess(socket: socket, publicKey: key.value)
        return proof
    }

    /// Reads a secret reference, which must be exactly `${NAME}`, `${file:PATH}`, `${vault:PATH#KEY}` or `${consul:KEY}`.
    func secretSource(_ text: Spanned<String>, _ what: String) -> SecretSource? {
        guard text.value.hasPrefix("${"), text.value.hasSuffix("}"), text.value.utf8.count > 3 else {
            self.sink.report(.secretInConfiguration(what, at: text.span))
            return nil
        }
        let name = String(text.value.dropFirst(2).dropLast())
        if let key = ExternalKey(name: name) {
            return .external(key)
        }
        if name.hasPrefix("file:"), name.utf8.count > 5 {
            return .file(self.directories.resolve(Spanned(String(name.dropFirst(5)), at: text.span)))
        }
        guard name.utf8.allSatisfy({ $0 == UInt8(ascii: "_") || Characters.isLetterOrDigit($0) }) else {
            self.sink.report(.secretInConfiguration(what, at: text.span))
            return nil
        }
        return .variable(name)
    }
}

/// The SSH credentials other than the key file.
struct SSHCredentials {
    var passphrase: SecretSource?
    var agent: AgentAccess?
    var signer: VaultSigner?
    /// Whether an agent is configured, even if its key is invalid, so that the error is reported once.
    var wantsAgent = false
}
