// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import TestSupport
import Testing

/// Tests `${file:PATH}`.
@Suite struct SecretFileTests {
    private static let channel = """
        cluster: { zookeeper_nodes: [{ host: zk1 }] }
        notifications: { channels: { chat: { kind: slack, url: ❶"❷${file:secrets/chat}❷"❶ } } }
        """

    private static func load(_ secret: String?, reading: Bool = false) -> Loaded {
        Loaded(
            self.channel,
            files: secret.map { ["/etc/selfheal/secrets/chat": $0] } ?? [:],
            leavingOutIncompleteChannels: reading
        )
    }

    @Test(arguments: ["https://h/x", "https://h/x\n", "\nhttps://h/x\r\n\n"])
    func `a secret file gives its only line, without the inline-secret warning`(secret: String) {
        let loaded = Self.load(secret)
        #expect(loaded.diagnostics == [])
        let urls = loaded.configuration?.channels.map {
            if case .slack(let slack) = $0.kind { slack.url.reveal() } else { "" }
        }
        #expect(urls == ["https://h/x"])
        #expect(loaded.result.sought == ["selfheal.yaml", "/etc/selfheal/secrets/chat"])
    }

    @Test(arguments: [nil, "", "https://h/x\nmore", String(repeating: "x", count: 65_537)] as [String?])
    func `an unusable secret file is reported once, where it is named`(secret: String?) {
        let loaded = Self.load(secret)
        #expect(loaded.diagnostics.map(\.code.number) == [567])
        #expect(loaded.diagnostics.map(\.span) == [loaded.source["❷"]])
        #expect(loaded.configuration == nil)
    }

    @Test func `a setting gets all lines as one secret, and a part of a line gets only one`() throws {
        let (key, site) = ("{\n\"key\": \"k\",\n\"uri\": \"https://h/x\"\n}\n", "cluster: { nodes: [{ host: a }] }\n")
        let whole = Loaded(site + "settings: { account: \"${file:key}\" }", files: ["/etc/selfheal/key": key])
        let configuration = try #require(whole.configuration)
        var used: [Secret<String>] = []
        #expect(try configuration.secrets.reveal(configuration.settings[0].value.value, used: &used) == key)
        #expect(used.map { $0.reveal() } == [key])
        let part = Loaded(site + "settings: { header: \"Bearer ${file:key}\" }", files: ["/etc/selfheal/key": key])
        #expect(part.diagnostics.map(\.code.number) == [567])
    }

    @Test func `a second line is an error also for a command that sends no notifications`() {
        #expect(Self.load("https://h/x\nmore", reading: true).diagnostics.map(\.code.number) == [567])
    }

    @Test func `a command that sends no notifications loads without the channel`() {
        let loaded = Self.load(nil, reading: true)
        #expect(loaded.diagnostics == [])
        #expect(loaded.configuration?.channels == [])
        #expect(loaded.result.incomplete.map(\.missing) == [["file:/etc/selfheal/secrets/chat"]])
    }

    @Test func `a secret that a higher layer replaces need not exist`() {
        let loaded = Loaded(
            "cluster: { zookeeper_nodes: [{ host: \"${GONE}\" }] }\nstore: { folder: \"${file:gone}\" }",
            environment: ["HERE": "zk1"],
            settings: [
                "store.folder=/s", "cluster.zookeeper_nodes=[{ host: \"${HERE}\" }]",
                "cluster.zookeeper_nodes.${GONE}=null",
            ]
        )
        #expect(loaded.diagnostics == [])
        #expect(loaded.configuration?.inventory.nodes.map(\.host) == ["zk1"])
    }

    @Test func `a path is resolved against the directory of the file that names it`() {
        let loaded = Loaded(
            "include: parts/chat.yaml\ncluster: { zookeeper_nodes: [{ host: zk1 }] }",
            files: [
                "/etc/selfheal/parts/chat.yaml":
                    "notifications: { channels: { chat: { kind: slack, url: \"${file:chat}\" } } }",
                "/etc/selfheal/parts/chat": "https://h/x",
            ]
        )
        #expect(loaded.diagnostics == [])
    }
}
