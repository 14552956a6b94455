// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `vault`, `consul` and `ssh.vault`.
extension ConfigurationReader {
    func vault(_ node: YAMLNode) -> VaultSettings? {
        guard var reader = MappingReader(node, what: "'vault'", keys: .vaultServer, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let ways = reader.pairs(of: ["token", "approle", "kubernetes"])
        if ways.count != 1 {
            let (span, help) = (ways.last?.key.span ?? reader.span, "give one of 'token', 'approle' and 'kubernetes'")
            self.sink.report(.badEndpoint("'vault' needs exactly one way to log in", at: span, help: help))
        }
        let url = self.serverURL("vault", &reader, credentials: ways.first?.key.span)
        let login = self.login(&reader)
        let tls = self.clientTLS(&reader)
        let namespace = reader.text("namespace").flatMap(self.apiPath)
        let caching = self.caching(&reader)
        guard let url, let login else {
            return nil
        }
        return VaultSettings(url: url, login: login, tls: tls, namespace: namespace, caching: caching)
    }

    private func login(_ reader: inout MappingReader) -> VaultSettings.Login? {
        var login = reader.text("token").flatMap { self.secretSource($0, "a token") }.map(VaultSettings.Login.token)
        reader.section("approle") { section, _ in
            let (mount, role) = (self.mount(section), section.text("role_id"))
            if let secret = section.text("secret_id").flatMap({ self.secretSource($0, "a secret id") }), let role {
                login = .appRole(mount: mount, roleID: role.value, secretID: secret)
            }
        }
        reader.section("kubernetes") { section, _ in
            let mount = self.mount(section)
            let standard: String = section.table.defaultValue(of: "token_file")
            let file = section.text("token_file").map { self.directories.resolve($0) } ?? standard
            login = section.text("role").map { .kubernetes(mount: mount, role: $0.value, tokenFile: file) }
        }
        return login
    }

    func consul(_ node: YAMLNode) -> (settings: ConsulSettings?, layers: [Spanned<String>]) {
        guard var reader = MappingReader(node, what: "'consul'", keys: .consulServer, sink: self.sink) else {
            return (nil, [])
        }
        defer { reader.finish() }
        let token = reader.text("token")
        let url = self.serverURL("consul", &reader, credentials: token?.span)
        let settings = ConsulSettings(
            url: url ?? "",
            token: token.flatMap { self.secretSource($0, "a token") },
            tls: self.clientTLS(&reader),
            datacenter: reader.text("datacenter").flatMap { self.name($0, "datacenter") }?.value,
            caching: self.caching(&reader)
        )
        let layers = (reader.texts("layers") ?? []).filter { self.apiPath($0) != nil }
        if let extra = layers.dropFirst(ConsulLayers.limit).first {
            let problem = "there are more than \(ConsulLayers.limit) layers"
            self.sink.report(.badEndpoint(problem, at: extra.span, help: "merge some of them"))
        }
        return (url == nil ? nil : settings, Array(layers.prefix(ConsulLayers.limit)))
    }

    /// Reads `vault` in the SSH settings; `vault: false` turns an inherited one off.
    func signer(_ reader: inout MappingReader, inherited: VaultSigner?) -> VaultSigner? {
        guard let pair = reader.pair("vault") else {
            return inherited
        }
        guard pair.value.scalar?.text != "false" else {
            return nil
        }
        var signer: VaultSigner?
        reader.section("vault") { section, key in
            let (mount, ttl) = (self.mount(section), self.span("ttl", &section))
            signer = section.text("role").flatMap(self.apiPath).map {
                VaultSigner(mount: mount, role: $0, seconds: ttl.map { $0.value.count / 1_000 })
            }
            if !self.hasVault {
                self.sink.report(.noServer("vault", for: "ssh.vault", at: key.span))
            }
        }
        if let agent = reader.pair("agent"), agent.value.scalar?.text != "false" {
            let help = "Vault signs the key of 'identity_file'; remove 'agent' or 'vault'"
            self.sink.report(.notKept("vault with agent", at: pair.key.span, help: help))
        }
        return signer
    }

    private func serverURL(_ section: String, _ reader: inout MappingReader, credentials: SourceSpan?) -> String? {
        guard let text = reader.requiredText("url", because: "add the address of the server") else {
            return nil
        }
        guard let url = WebURL(text.value), !url.hasUserInfo,
            text.value.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && !"?#".utf8.contains($0) })
        else {
            self.sink.report(.badWebAddress(in: "'\(section)'", at: text.span))
            return nil
        }
        if let credentials, !url.isEncrypted, !url.isOnThisMachine {
            self.sink.report(.tokenInTheOpen(at: credentials, url: text.span))
        }
        return text.value.hasSuffix("/") ? String(text.value.dropLast()) : text.value
    }

    private func mount(_ reader: MappingReader) -> String {
        let standard: String = reader.table.defaultValue(of: "mount")
        return reader.text("mount").flatMap(self.apiPath) ?? standard
    }

    private func apiPath(_ text: Spanned<String>) -> String? {
        guard ExternalKey.isPath(text.value) else {
            let help = "use letters, digits and '._-@:=+,~' between slashes, and no slash at the start or the end"
            self.sink.report(.badEndpoint("'\(text.value)' is not a valid path", at: text.span, help: help))
            return nil
        }
        return text.value
    }

    private func caching(_ reader: inout MappingReader) -> CacheSettings {
        var settings = CacheSettings()
        let refresh = self.span("refresh", &reader)
        let lifetime = self.span("cache_ttl", &reader)
        settings.refresh = refresh?.value ?? settings.refresh
        settings.lifetime = lifetime?.value ?? settings.lifetime
        settings.timeout = self.span("timeout", &reader)?.value ?? settings.timeout
        if settings.lifetime <= settings.refresh, let given = lifetime ?? refresh {
            let problem = "'cache_ttl' (\(settings.lifetime)) must be longer than 'refresh' (\(settings.refresh))"
            self.sink.report(.badEndpoint(problem, at: given.span, help: "raise 'cache_ttl', or lower 'refresh'"))
        }
        return settings
    }
}
