// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct AuthorizationTests {
    /// The routes come from the daemon's own OpenAPI document, so a new route is tested without a change here.
    @Test func `every route refuses every role that lacks its permission`() async throws {
        let actions = Permission.Action.allCases.map(\.rawValue)
        let people = (actions + ["nothing"]).map { "{ name: \($0), roles: [\($0)] }" }.joined(separator: ", ")
        let site = try Site(
            "people: [\(people)]\nsecurity: { rbac: { permissions: { \(actions.map { "\($0): ['\($0):*']" }.joined(separator: ", ")) } } }"
        )
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        var tokens: [String: String] = [:]
        for role in actions + ["nothing"] {
            tokens[role] = try await site.token(for: role)
        }
        let paths = try #require(try await site.call("/openapi.json", as: nil).json["paths"]?.members)
        #expect(paths.count > 15)
        for path in paths where !path.name.hasSuffix("openapi.json") {
            for operation in path.value.members ?? [] {
                let url = path.name.replacing("/api/v1", with: "").replacing(/\{\w+\}/, with: "none")
                let (body, needed) = (
                    operation.name == "get" ? JSON?.none : JSON.object([]), operation.value["x-permission"]?.stringValue
                )
                #expect(needed != nil || url == "/me", "\(url)")
                for token in [nil, "shl_wrong"] {
                    let answer = try await site.call(url, body, as: token)
                    #expect(answer.status == 401 && answer.type == "application/problem+json", "\(url)")
                }
                // The event stream of a reader would not end.
                for (role, token) in tokens where url != "/events" || role != "read" {
                    let status = try await site.call(url, body, as: token).status
                    #expect(
                        (status == 403) == (needed != nil && needed != role) && status < 500,
                        "\(role) \(url): \(status)"
                    )
                }
            }
        }
    }

    @Test func `a reader of one runbook sees nothing of the others`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (viewer, starter) = (try await site.token(for: "vic"), try await site.token(for: "oli"))
        let events = try await site.events(as: viewer)
        defer { events.signal(SIGKILL) }
        let hidden = try await site.runAtGate().run
        #expect(try await site.remote("run", "greet", as: starter).status == 0)
        try await events.writes("succeeded")
        #expect(!events.output.contains(hidden))
        #expect(try await site.call("/runs", as: viewer).json["runs"]?.arrayValue?.map { $0["runbook"] } == ["greet"])
        #expect(try await site.call("/runbooks", as: viewer).json.arrayValue?.map { $0["name"] } == ["greet"])
        for path in ["/runs/\(hidden)", "/runs?runbook=clean", "/runbooks/clean", "/nodes", "/why"] {
            #expect(try await site.call(path, as: viewer).status == 403, "\(path)")
        }
        // Permissions apply on the daemon's machine too: this user is ada, who may not start.
        #expect(try await site.project.run("run", "greet.yaml").status != 0)
    }

    @Test func `without permissions a remote person reads and votes, and nothing else`() async throws {
        let site = try Site(Site.people)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let token = try await site.token(for: "lin")
        #expect(try await site.call("/me", as: token).json["permissions"] == ["read:*", "approve:*"])
        #expect(try await site.call("/freeze", ["reason": "why not"], as: token).status == 403)
        #expect(try await site.project.run("freeze", "--reason", "as before").status == 0)
    }

    @Test func `a token outlives the daemon, is stored only as a digest, and ends when it expires or is revoked`()
        async throws
    {
        let site = try Site()
        let token = try await site.token(for: "lin")
        let brief = try await site.project.run("token", "create", "--for", "lin", "--expires", "1ms").output
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        #expect(try await site.call("/me", as: token).json["name"] == "lin")
        #expect(try await site.call("/me", as: brief.trimmingCharacters(in: .newlines)).status == 401)
        let store = "\(site.project.directory)/.selfheal"
        for name in try FileManager.default.contentsOfDirectory(atPath: store) where name.hasPrefix("selfheal.db") {
            #expect(try Data(contentsOf: URL(filePath: "\(store)/\(name)")).range(of: Data(token.utf8)) == nil)
        }
        let list = try JSON(parsing: await site.project.run("token", "list", "--format", "json").output)
        #expect(list.arrayValue?.count == 1)
        #expect(try await site.project.run("token", "revoke", try #require(list[0]?["id"]?.stringValue)).status == 0)
        #expect(try await site.call("/me", as: token).status == 401)
        #expect(try await site.project.run("token", "create", "--for", "stranger").status == 1)
    }

    @Test(arguments: ["aprove:*", "read", "read:kafka_*", "read:", "read:*:", "read:*:shpo", "audit:*:shop"])
    func `a malformed permission is an error in the configuration`(permission: String) async throws {
        let site = try Site("security: { rbac: { permissions: { sre: ['\(permission)'] } } }")
        let checked = try await site.project.run("config", "check")
        #expect(checked.status == 1 && (checked.output + checked.complaint).contains("RB0104"), "\(checked)")
    }
}
