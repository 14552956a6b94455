// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import Testing

struct SecuredClusterTests {
    private static func load(_ text: String) -> (inventory: Inventory?, codes: [UInt16]) {
        let document = YAMLDocument.parse(SourceFile(path: "/etc/selfheal.yaml", text: text), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: ["SECRET": "hunter2"], baseDirectory: "/etc")
        return (loaded.configuration?.inventory, loaded.diagnostics.map(\.code.number))
    }

    private static func load(sasl: String, tls: Bool = true) -> (inventory: Inventory?, codes: [UInt16]) {
        Self.load("cluster: { kafka_brokers: [{ host: a }] }\nkafka: { tls: \(tls), sasl: { \(sasl) } }")
    }

    private static let client = #"mechanism: OAUTHBEARER, client_id: me, client_secret: "${SECRET}""#

    @Test func `the client's secret stays a reference`() {
        let loaded = Self.load(sasl: "\(Self.client), token_url: 'https://idp/t', scope: kafka, ca_file: ca.pem")
        let source = KafkaAccess.TokenSource.endpoint(url: "https://idp/t", scope: "kafka", authorities: "/etc/ca.pem")
        #expect(loaded.codes == [])
        #expect(
            loaded.inventory?.kafka?.login
                == .init(.oauthBearer, user: "me", password: .variable("SECRET"), token: source)
        )
    }

    @Test func `a token program is found beside the file`() {
        let loaded = Self.load(
            sasl: "mechanism: OAUTHBEARER, token_command: [bin/token, a/b], allow_unencrypted: true",
            tls: false
        )
        #expect(
            loaded.inventory?.kafka?.login?.token == .program(words: ["/etc/bin/token", "a/b"]) && loaded.codes == []
        )
    }

    @Test(arguments: [
        ("\(Self.client), token_url: 'http://idp/t'", 680),
        ("\(Self.client), token_url: 'https://a@idp/t'", 680),
        ("mechanism: OAUTHBEARER, token_command: [t], token_url: 'https://idp/t'", 680),
        ("mechanism: OAUTHBEARER, token_command: [t], user: me", 584),
        (#"mechanism: PLAIN, user: me, password: "${SECRET}", scope: kafka"#, 584),
    ])
    func `an unsafe URL and keys of another login are refused`(sasl: String, code: Int) {
        let loaded = Self.load(sasl: sasl)
        #expect(loaded.inventory == nil && loaded.codes == [UInt16(code)])
    }

    @Test func `zookeeper_tls takes the keys of kafka's tls`() {
        let loaded = Self.load(
            "cluster: { zookeeper_nodes: [{ host: a }], zookeeper_tls: { ca_file: ca.pem, certificate: me.pem } }"
        )
        #expect(loaded.inventory?.zookeeperEncryption == .init(authorities: "/etc/ca.pem", certificate: "/etc/me.pem"))
    }
}
