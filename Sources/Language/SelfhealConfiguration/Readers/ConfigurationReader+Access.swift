// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunbookSource
import RunbookYAML

/// The default SSH settings of nodes.
struct DefaultAccess {
    /// Whether the configuration uses SSH at all.
    var isGiven = false
    var user: String?
    var port: Int?
    var identityFile: String?
    var proof = SSHCredentials()
    var knownHosts: String?
    var requiresHostPrincipals = false
    var jump: [Spanned<String>]?
    var become = BecomeSettings()
    var becomeByRole: [String: BecomeSettings] = [:]
    /// The hosts that serve only as jump hosts.
    var jumpHosts: [JumpHost] = []
}

extension ConfigurationReader {
    func defaultAccess(_ node: YAMLNode) -> DefaultAccess? {
        guard var reader = MappingReader(node, what: "'ssh'", keys: .ssh, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        var access = DefaultAccess(
            isGiven: node.mapping?.map(\.key.text) != ["require_host_principals"],
            user: self.user(&reader),
            port: reader.int("port")?.value,
            identityFile: reader.text("identity_file").map { self.directories.resolve($0) },
            proof: self.proof(&reader),
            knownHosts: self.knownHosts(&reader),
            requiresHostPrincipals: reader.bool("require_host_principals")?.value ?? false,
            jump: reader.texts("jump"),
            become: self.become(&reader)
        )
        for (role, node) in reader.named("roles", "a mapping of roles to SSH settings") ?? [] {
            guard var inner = MappingReader(node, what: "role '\(role.value)'", keys: .roleSSH, sink: self.sink) else {
                continue
            }
            access.becomeByRole[role.value] = self.become(&inner)
            inner.finish()
        }
        for (name, node) in reader.named("jump_hosts", "a mapping of names to jump hosts") ?? [] {
            if let host = self.jumpHost(name, node, access) {
                access.jumpHosts.append(host)
            }
        }
        return access
    }

    /// Returns a node's SSH settings, or `nil` if it has none.
    func access(
        to name: String,
        _ own: YAMLNode?,
        host: String,
        at span: SourceSpan,
        roles: [String] = [],
        _ defaults: DefaultAccess
    ) -> SSHAccess? {
        // A known-hosts file can pin a node that has no SSH settings of its own.
        let implied = YAMLNode(kind: .mapping([]), span: span)
        guard let own = own ?? (defaults.knownHosts == nil ? nil : implied) else {
            if defaults.isGiven {
                self.sink.report(.noHostKey(name, at: span))
            }
            return nil
        }
        guard var reader = MappingReader(own, what: "'ssh' of '\(name)'", keys: .nodeSSH, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let address = reader.text("address").flatMap(self.host)?.value ?? host
        let port = reader.int("port")?.value ?? defaults.port ?? reader.table.defaultValue(of: "port")
        let user = self.user(&reader) ?? defaults.user
        let identity = reader.text("identity_file").map { self.directories.resolve($0) } ?? defaults.identityFile
        let keys = reader.texts("host_key")
        let proof = self.proof(&reader, defaults.proof)
        let knownHosts = self.knownHosts(&reader) ?? defaults.knownHosts
        let requiresPrincipals = reader.bool("require_host_principals")?.value ?? defaults.requiresHostPrincipals
        let jump = reader.texts("jump") ?? defaults.jump
        let becomes = [self.become(&reader)] + roles.compactMap { defaults.becomeByRole[$0] } + [defaults.become]
        let help = "or set it once for all nodes, in the top-level 'ssh:'"
        if user == nil {
            _ = reader.require("user", because: help)
        }
        if identity == nil, !proof.wantsAgent {
            _ = reader.require("identity_file", because: help)
        }
        if knownHosts == nil, keys == nil || keys?.isEmpty == true, reader.keySpan("host_key") == nil {
            self.sink.report(.noHostKey(name, at: reader.span))
        }
        guard let user, identity != nil || proof.agent != nil else {
            return nil
        }
        let hostKeys = (keys ?? []).compactMap(self.hostKey)
        var access = SSHAccess(
            address: address,
            port: port,
            user: user,
            hostKeys: hostKeys,
            identityFile: proof.agent == nil ? identity ?? "" : ""
        )
        access.passphrase = proof.agent == nil ? proof.passphrase : nil
        access.agent = proof.agent
        access.signer = proof.agent == nil ? proof.signer : nil
        if proof.agent != nil, reader.pair("agent") == nil, proof.signer != nil, let key = reader.keySpan("vault") {
            self.sink.report(.lacking("'identity_file'", for: Spanned("vault", at: key), help: "add the key to sign"))
        }
        access.knownHosts = knownHosts
        access.requiresHostPrincipals = requiresPrincipals ? true : nil
        access.become = becomes.compactMap(\.user).first
        access.sudoPassword = becomes.compactMap(\.password).first
        if let jump, jump.map(\.value) != ["none"] {
            self.wanted.jumps[name] = jump
        }
        return access
    }

    func user(_ reader: inout MappingReader) -> String? {
        reader.text("user").flatMap(self.account)?.value
    }

    /// Validates a remote user name, which may have a domain prefix such as `DOMAIN\user`.
    func account(_ text: Spanned<String>) -> Spanned<String>? {
        let parts = text.value.split(separator: "\\", omittingEmptySubsequences: false)
        return parts.count == 2 && parts.allSatisfy { Characters.isName(String($0)) } ? text : self.name(text, "user")
    }

    private func hostKey(_ text: Spanned<String>) -> String? {
        if let problem = HostKey.problem(with: text.value) {
            self.sink.report(.badHostKey(problem, at: text.span))
            return nil
        }
        return text.value
    }
}
