// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct NodeParameterTests {
    private static let runbook = """
        runbook: clean
        description: |
          Read the [policy](https://wiki.example.com/a?b="c") <b>first</b>.

          Not [this](javascript:alert).
        parameters:
          host: { type: node, role: web }
          paths: { type: list, default: ["a,b", c] }
        locks: ["host-${{ parameters.host.name }}"]
        steps:
          - approve: { message: "${{ parameters.host.host }}: ${{ size(parameters.paths) }}?", from: [role:sre], timeout: 30m, on_timeout: refused }
        """

    @Test func `the console shows the description, and starts one run for each host`() async throws {
        let site = try Site(files: ["clean.yaml": Self.runbook])
        let configuration = """
            cluster:
              name: shop
              nodes: [{ name: web1, host: 127.0.0.1, roles: [web] }, { name: web2, host: 127.0.0.2, roles: [web] }]
            http: { listen: "127.0.0.1:\(site.port)" }
            watch: { manual: [clean.yaml] }
            \(Site.people)
            \(Site.permissions)
            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (token, visitor) = (try await site.token(for: "oli"), try await site.signIn("oli"))
        let prose = [
            #"<a href="https://wiki.example.com/a?b=&#34;c&#34;" rel="noopener noreferrer">policy</a> &#60;b&#62;first"#,
            "<p>Not [this](javascript:alert).</p>",
        ]
        let form = try await site.page("/runbooks/clean", as: visitor).html
        #expect(prose.allSatisfy { form.contains($0) }, "\(form)")
        #expect(try await site.call("/runbooks/clean", as: token).json["description"]?.stringValue?.prefix(4) == "Read")
        for route in ["plan", "start"] {
            let wrong = try await site.call("/runbooks/clean/\(route)", ["parameters": ["host": "db1"]], as: token)
            #expect(wrong.status == 400 && wrong.json.text.contains("available nodes: web1, web2"), "\(wrong)")
        }

        func start(on host: String) async throws -> String {
            let body: JSON = ["parameters": ["host": .string(host)], "force": true]
            return try #require(try await site.call("/runbooks/clean/start", body, as: token).json["run"]?.stringValue)
        }
        func wait(for run: String, toShow text: String) async throws {
            try await waitUntil(text) { try await site.call("/runs/\(run)", as: token).json.text.contains(text) }
        }
        let first = try await start(on: "web1")
        try await wait(for: first, toShow: "127.0.0.1: 2?")
        try await wait(for: try await start(on: "web2"), toShow: "127.0.0.2: 2?")
        try await wait(for: try await start(on: "web1"), toShow: "'host-web1'")
        let approval = try await site.page("/runs/\(first)/approval", as: visitor).html
        #expect(prose.allSatisfy { approval.contains($0) }, "\(approval)")
    }
}
