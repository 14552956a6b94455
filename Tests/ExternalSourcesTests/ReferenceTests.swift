// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import Testing

/// Tests the configuration's references and sections, without servers.
@Suite struct ReferenceTests {
    private static let vault = "vault: { url: 'https://vault.example.com', token: '${TOKEN}' }\n"
    private static let consul = "consul: { url: 'http://127.0.0.1:8500', layers: [layer] }\n"

    private func load(_ text: String, layer: String = "{}", settings: [String] = []) -> LoadedConfiguration {
        var sources = ConfigurationSources(environment: [:], settings: settings)
        sources.readExternal = { key, _ in
            guard case .consul(let name) = key else {
                return .success("https://sesame.example.com/sesame")
            }
            return .success(name == "layer" ? layer : name.hasSuffix("interval") ? "20s" : "{}")
        }
        let file = SourceFile(path: "selfheal.yaml", text: "cluster: {}\n\(text)")
        return SelfhealConfiguration.load(.parse(file, features: .configuration), from: sources, baseDirectory: ".")
    }

    @Test func `the examples of the manual load`() throws {
        let blocks = try Manual.blocks("yaml")
        #expect(blocks.count >= 4)
        for block in blocks {
            let loaded = self.load(("\n" + block).contains("\nvault:") ? block : Self.vault + block)
            #expect(loaded.diagnostics == [], "\(block)")
        }
    }

    @Test(arguments: [
        ("settings: { a: '${vault:secret/a#b}' }", 584, "needs the top-level section 'vault'"),
        ("kafka: { sasl: { mechanism: SCRAM-SHA-512, user: a, password: '${consul:a}' } }", 584, "section 'consul'"),
        ("ssh: { vault: { role: a } }", 584, "'ssh.vault' needs"),
        (vault + "settings: { a: '${vault:secret/a}' }", 502, "${vault:PATH#KEY}"),
        (vault + "settings: { a: '${vault:secret/../sys#a}' }", 502, "${vault:PATH#KEY}"),
        (vault + "endpoints: [{ url: 'https://a', token: '${vault:a?b#c}' }]", 502, "${vault:PATH#KEY}"),
        ("vault: { url: 'https://a', token: '${vault:a#b}' }", 502, "cannot be used to reach"),
        ("consul: { url: 'https://a', token: '${consul:a}' }", 502, "cannot be used to reach"),
        ("vault: { url: 'https://a', token: literal }", 524, "must not be written"),
        ("vault: { url: 'http://127.example.com', token: '${A}' }", 577, "unencrypted"),
        ("consul: { url: 'http://consul.example.com', token: '${A}' }", 577, "unencrypted"),
        ("vault: { url: 'https://a' }", 550, "exactly one way"),
        ("vault: { url: 'https://a', token: '${A}', kubernetes: { role: a } }", 550, "exactly one way"),
        ("vault: { url: 'https://a', token: '${A}', cache_ttl: 30s }", 550, "longer than 'refresh'"),
        ("consul: { url: 'https://a', layers: ['/a'] }", 550, "not a valid path"),
        ("security: { vault: { url: a } }", 583, "top-level section 'vault'"),
        ("security: { credentials: { cache_ttl: 300 } }", 583, "'vault.cache_ttl'"),
    ])
    func `a mistake is reported once, with its fix`(text: String, code: Int, words: String) {
        let diagnostics = self.load(text).diagnostics
        #expect(diagnostics.map { Int($0.code.number) } == [code], "\(diagnostics)")
        #expect(diagnostics.contains { "\($0.message) \($0.help ?? "")".contains(words) }, "\(diagnostics)")
    }

    @Test func `a channel whose secret Vault refuses keeps the reason`() {
        var sources = ConfigurationSources(environment: [:], settings: [])
        sources.readExternal = { _, _ in .failure(.init(reason: "it is not a KV engine")) }
        let channel = "notifications: { channels: { oncall: { kind: webhook, url: '${vault:database/a#url}' } } }"
        let file = SourceFile(path: "selfheal.yaml", text: "cluster: {}\n\(Self.vault)\(channel)")
        let loaded = SelfhealConfiguration.load(
            .parse(file, features: .configuration),
            from: sources,
            baseDirectory: ".",
            leavingOutIncompleteChannels: true
        )
        #expect(
            loaded.incomplete.map(\.reasons) == [["'${vault:database/a#url}' cannot be read: it is not a KV engine"]]
        )
    }

    @Test func `a value from Vault is hidden under any key, also in an error`() throws {
        let loaded = self.load(Self.vault + "monitoring: { interval: '${vault:a#b}' }")
        #expect(loaded.diagnostics.hasErrors && !"\(loaded.diagnostics)".contains("sesame"))
        let plain = self.load(Self.vault + "settings: { api_url: '${vault:a#url}' }")
        let stored = try #require(plain.configuration?.settings.first?.value.value)
        #expect(stored.hasPrefix("https://sesame.example.com/<secret:") && !stored.hasSuffix("sesame"))
        #expect(try !#require(EffectiveConfiguration(plain, withDefaults: true)).yaml.contains("sesame"))
    }

    @Test(arguments: ["settings: { a: %s }", "defaults: { heal: { a: %s } }"])
    func `the daemon can be found without a value`(text: String) {
        let text = Self.vault + text.replacing("%s", with: "'${vault:a#b}'")
        let file = SourceFile(path: "selfheal.yaml", text: "cluster: {}\n\(text)")
        let sources = ConfigurationSources(environment: [:])
        let loaded = SelfhealConfiguration.load(
            .parse(file, features: .configuration),
            from: sources,
            baseDirectory: "."
        )
        #expect(loaded.configuration == nil && loaded.lacksValues && loaded.partial != nil)
    }

    @Test func `a layer overrides the files, and --set overrides the layer`() {
        let text = Self.consul + "settings: { a: file, b: file, c: file }"
        let loaded = self.load(text, layer: "settings: { b: layer, c: layer }", settings: ["settings.c=option"])
        #expect(loaded.configuration?.settings.map(\.value.value) == ["file", "layer", "option"])
        let without = self.load(text, layer: "settings: { b: layer }", settings: ["consul.layers="])
        #expect(without.configuration?.settings.map(\.value.value) == ["file", "file", "file"])
    }

    @Test(arguments: ["store: { folder: other }", "include: [other.yaml]", "vault: {}", "a: [", "stor: {}", "text"])
    func `a wrong layer is refused, and leaves the store known`(layer: String) {
        let loaded = self.load(Self.consul, layer: layer)
        #expect(loaded.configuration == nil && loaded.partial?.storeDirectory == ".selfheal")
        #expect(loaded.diagnostics.allSatisfy { $0.span.path == "consul:layer" }, "\(loaded.diagnostics)")
    }
}
