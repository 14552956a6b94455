// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
import Foundation
package import RunVocabulary
import TestSupport
import Testing

/// A daemon with people of several roles and runbooks that need no host.
package final class Site: Sendable {
    package static let people = """
        people:
          - { name: ada, roles: [sre], unix_user: \(NSUserName()) }
          - { name: lin, roles: [sre] }
          - { name: max, roles: [sre] }
          - { name: oli, roles: [starter] }
          - { name: vic, roles: [viewer] }
        """
    package static let permissions = """
        security:
          rbac:
            permissions:
              sre: ["read:*", "approve:*", "cancel:*", "settle:*", "freeze:*"]
              starter: ["start:*", "read:*"]
              viewer: ["read:greet"]
        """
    private static let runbooks = [
        "greet.yaml": """
        runbook: greet
        parameters: { who: { type: string, default: world }, times: { type: int, default: 1 } }
        steps: [{ id: say, run: { local: true, command: [echo, "hello ${{ parameters.who }}"], effect: changes } }]
        """,
        "clean.yaml": """
        runbook: clean
        title: Clean the cache
        steps:
          - id: ask
            approve:
              message: Clean the cache?
              from: [role:sre]
              needed: 2
              timeout: 30m
              on_timeout: refused
              inputs: { depth: { type: enum, values: [light, deep], default: light } }
          - id: wipe
            run: { local: true, command: [echo, cleaning, "${{ steps.ask.inputs.depth }}"], effect: wipes }
        """,
    ]

    package let project: Project
    private let listener: ClosedPort
    /// The port of the proxy, if the site has a sub-path.
    private let front: ClosedPort?
    private let transfer = CurlTransfer()

    package var port: Int { Int(self.listener.port) }
    package var publicPort: Int { Int((self.front ?? self.listener).port) }
    package var address: String { "http://127.0.0.1:\(self.publicPort)\(self.front == nil ? "" : "/selfheal")" }

    package init(
        _ sections: String = "\(people)\n\(permissions)",
        files: [String: String] = [:],
        hasSubPath: Bool = false
    ) throws {
        self.front = hasSubPath ? try ClosedPort() : nil
        self.listener = try ClosedPort()
        self.project = try Project(Self.runbooks.merging(files) { $1 })
        try self.configure(sections)
    }

    package func configure(_ sections: String, http: String = "") throws {
        let url = self.front == nil ? "" : "url: '\(self.address)', "
        let text = """
            cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1, roles: [web] }] }
            http: { listen: "127.0.0.1:\(self.port)", \(url)\(http) }
            watch: { manual: [greet.yaml, clean.yaml] }
            \(sections)

            """
        _ = try Selfheal.write(text, "selfheal.yaml", in: self.project.directory)
    }

    /// Starts the daemon, which the caller must stop.
    package func serve() async throws -> Running {
        let daemon = try Running(self.project.arguments(["serve"]))
        try await daemon.writes("listening on")
        return daemon
    }

    package func token(for person: String) async throws -> String {
        let created = try await self.project.run("token", "create", "--for", person)
        try #require(created.status == 0, "\(created)")
        return created.output.trimmingCharacters(in: .newlines)
    }

    /// Calls the API; a request with a body is a POST.
    package func call(
        _ path: String,
        _ body: JSON? = nil,
        method: String? = nil,
        as token: String?,
        headers: [HTTPHeader] = []
    ) async throws -> (status: Int, json: JSON, type: String) {
        let request = HTTPRequest(
            method: method ?? (body == nil ? "GET" : "POST"),
            url: "\(self.address)/api/v1\(path)",
            headers: headers + (token.map { [HTTPHeader("Authorization", "Bearer \($0)")] } ?? []),
            body: body?.bytes,
            timeout: .seconds(120)
        )
        let response = try await self.transfer.perform(request)
        let type = response.headers.first { $0.name.lowercased() == "content-type" }?.value ?? ""
        return (response.status, (try? JSON(parsing: response.body)) ?? .null, type)
    }

    /// Starts following the event stream, and returns once it is open.
    package func events(as token: String) async throws -> Running {
        let words = [
            "--silent", "--no-buffer", "--header", "Authorization: Bearer \(token)", "\(self.address)/api/v1/events",
        ]
        let stream = try Running(words, program: "/usr/bin/curl")
        try await stream.writes("retry:")
        return stream
    }

    /// Starts `clean`, and returns its id and digest once it waits for approval.
    package func runAtGate() async throws -> (run: String, digest: String) {
        let starter = try await self.token(for: "oli")
        let events = try await self.events(as: starter)
        defer { events.signal(SIGKILL) }
        let run = try #require(try await self.call("/runbooks/clean/start", [:], as: starter).json["run"]?.stringValue)
        try await events.writes("waiting_for_approval")
        return (
            run,
            try #require(try await self.call("/runs/\(run)", as: starter).json["gates"]?[0]?["digest"]?.stringValue)
        )
    }

    /// Runs a command as a remote user, without a configuration.
    package func remote(_ words: String..., as token: String) async throws -> Selfheal.Outcome {
        try await Selfheal.run(words + ["--server", self.address], environment: ["SELFHEAL_TOKEN": token])
    }
}
