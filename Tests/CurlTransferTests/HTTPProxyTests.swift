// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import ServerFixtures
import Testing

@Suite(.timeLimit(.minutes(10))) struct HTTPProxyTests {
    @Test func `a request goes to its proxy, with the proxy's credentials`() async throws {
        let proxy = try ScriptedServer { connection, _ in
            guard let request = connection.request() else { return }
            connection.answer("200 OK", body: "\(request.head[0])|\(request.header("proxy-authorization") ?? "")")
        }
        defer { proxy.stop() }
        let request = HTTPRequest(url: "http://127.0.0.1:1/a", proxy: .url("http://ada:pw@127.0.0.1:\(proxy.port)"))
        let response = try await withTransfer { try await $0.perform(request) }
        #expect(String(decoding: response.body, as: UTF8.self) == "GET http://127.0.0.1:1/a HTTP/1.1|Basic YWRhOnB3")
    }

    @Test func `a proxy that refuses the connection is not a refusal by the server`() async throws {
        let proxy = try ScriptedServer { _, _ in }
        proxy.stop()
        let url = "http://ada:hunter2@127.0.0.1:\(proxy.port)"
        let error = try await failure(of: HTTPRequest(url: "http://127.0.0.1:1/", proxy: .url(url)))
        #expect(error.code == .unreachable)
        #expect(error.message.contains("the proxy http://127.0.0.1:\(proxy.port)"))
        #expect(!error.message.contains("hunter2"))
    }

    @Test(arguments: ["", "127.0.0.1:3128", "ftp://127.0.0.1"])
    func `an invalid proxy is refused before anything is sent`(url: String) async throws {
        let error = try await failure(of: HTTPRequest(url: "http://127.0.0.1:1/", proxy: .url(url)))
        #expect(error.code == .badURL)
        #expect(error.message.hasPrefix("the proxy is invalid"))
    }
}
