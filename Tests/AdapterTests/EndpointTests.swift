// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Foundation
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import ServerFixtures
import Synchronization
import Testing

@Suite struct EndpointTests {
    @Test func `every HTTP probe sends the credentials and headers of its endpoint, and masks them`() async throws {
        let seen = Mutex<[String]>([])
        let connections = Mutex(0)
        let server = try ScriptedServer { connection, _ in
            connections.withLock { $0 += 1 }
            while let request = connection.request() {
                let line = "\(request.header("authorization") ?? "-") \(request.header("origin") ?? "-")"
                seen.withLock { $0.append(line) }
                connection.answer("200 OK", body: line + String(repeating: " ", count: 2 << 20))
            }
        }
        defer { server.stop() }
        try await ProbeFixture.inDirectory { directory in
            try "s3cret/word\n".write(toFile: "\(directory)/password", atomically: true, encoding: .utf8)
            let (url, port) = ("http://127.0.0.1:\(server.port)", "\(server.port)")
            var endpoint = HTTPEndpoint(url: "http://*:\(port)")
            (endpoint.username, endpoint.password) = ("monitor", .file("\(directory)/password"))
            endpoint.headers = ["Origin": "http://selfheal"]
            let node = ProbeFixture.node()
            let facts = try await ProbeFixture.healthCheck(
                .http(url: nil, port: port, path: "/"),
                at: node,
                endpoints: [endpoint]
            )
            #expect(facts["status"] == .int(200))
            #expect(facts["body"]?.text.hasPrefix("Basic <secret> http://selfheal") == true)
            let jmx = ProbeCall(.jmx, ["port": port, "mbean": "a:b=c", "attribute": "d"])
            _ = try await ProbeFixture.healthCheck(.generic(jmx), at: node, endpoints: [endpoint])
            var bearer = HTTPEndpoint(url: url)
            bearer.token = endpoint.password
            _ = try await ProbeFixture.healthCheck(
                .generic(ProbeCall(.prometheus, ["url": url, "query": "up"])),
                endpoints: [bearer]
            )
            bearer.token = .file("\(directory)/missing")
            let missing = try await ProbeFixture.healthCheck(.http(url: url, port: nil, path: "/"), endpoints: [bearer])
            #expect(missing["answered"] == nil && missing.problemText.contains("\(directory)/missing"), "\(missing)")
        }
        let basic = "Basic bW9uaXRvcjpzM2NyZXQvd29yZA== http://selfheal"
        #expect(seen.withLock { $0 } == [basic, basic, "Bearer s3cret/word -"])
        #expect(connections.withLock { $0 } <= 3, "RMI is not tried on a port that has answered in HTTP")
    }

    @Test(
        arguments: [
            ("https://API.example.com:443/v1?x", "https://api.example.com"),
            ("https://api.example.com/admin/users", "https://api.example.com/admin"),
            ("https://api.example.com/administrator", "https://api.example.com"),
            ("http://[::1]:8778/jolokia/", "http://*:8778"), ("http://other:8778/", nil),
            ("http://api.example.com/", nil), ("https://api.example.com:8443/", nil),
            ("https://api.example.com.other.test/", nil), ("https://api.example.com@other.test/", nil),
            ("https://other.test/@api.example.com", nil), ("https://other.test#@api.example.com", nil),
        ] as [(String, String?)]
    )
    func `an endpoint applies only to its own scheme, host, port and path`(url: String, expected: String?) {
        let node = Node(name: "six", host: "::1", roles: [])
        var inventory = Inventory(clusterName: "", clusterID: "", nodes: [node], services: [])
        inventory.endpoints = ["https://api.example.com/admin", "https://api.example.com", "http://*:8778"]
            .map { HTTPEndpoint(url: $0) }
        #expect(inventory.endpoint(for: url)?.url == expected)
    }

    @Test func `IPv6 addresses are read from URLs and get brackets in them`() throws {
        let url = try #require(WebURL("http://[fe80::1%25eth0]:8082?a=1#b"))
        #expect(url.host == "fe80::1%eth0" && url.port == 8082 && url.target == "/?a=1")
        #expect(WebURL("http://[::1]")?.port == 80 && WebURL("http://::1:80/") == nil)
        #expect(WebURL.inserting("2001:db8::1", after: "https://ada:pw@") == "[2001:db8::1]")
        #expect(WebURL.inserting("::ffff:10.0.0.1", after: "http://") == "[::ffff:10.0.0.1]")
        for (value, prefix) in [("::1", "http://["), ("::1", "http://a/@"), ("::1", ""), ("cafe:80", "http://")] {
            #expect(WebURL.inserting(value, after: prefix) == value)
        }
        let node = Node(name: "six", host: "::1", roles: [])
        func template(_ text: String) throws -> Template {
            Template(try #require(CELTemplate.parse(text).0), place: Place(line: 1, column: 1))
        }
        let tls = ProbeCall(.tls, texts: ["address": try template("${{ target.host }}:9093")], literals: [:])
        let address = ProbeCall(.tls, ["address": "[::1]:9093"])
        #expect(NodeMonitor(probe: .generic(tls)).question(about: node) == .generic(address))
        let http = HTTPProbeSpec(url: try template("http://${{ target.host }}:80/"), port: nil, path: nil)
        let question = try #require(NodeMonitor(probe: .http(http)).question(about: node))
        #expect(question == .http(url: "http://[::1]:80/", port: nil, path: "/") && question.asks(node))
    }
}
