// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct ClusterPermissionTests {
    private static let sections = """
        clusters: { staging: { nodes: [{ name: web2, host: 127.0.0.2, roles: [web] }] } }
        people: [{ name: dev, roles: [sre, dev] }, { name: ops, roles: [sre, ops] }, { name: lin, roles: [sre] }]
        security: { rbac: { permissions: { dev: ["*:*:staging"], ops: ["*:*"] } } }
        """

    @Test func `a permission that names a cluster allows nothing in another`() async throws {
        let site = try Site(Self.sections)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (dev, ops) = (try await site.token(for: "dev"), try await site.token(for: "ops"))
        let events = try await site.events(as: dev)
        defer { events.signal(SIGKILL) }
        for cluster in ["shop", "staging"] {
            let (options, isAllowed): (JSON, Bool) = (["cluster": .string(cluster)], cluster == "staging")
            let run = try #require(
                try await site.call("/runbooks/clean/start", options, as: ops).json["run"]?.stringValue
            )
            let requests: [(String, JSON?)] = [
                ("/runbooks/greet/plan", options), ("/runbooks/greet/simulate", options),
                ("/runbooks/greet/start", options), ("/runs/\(run)", nil), ("/why?cluster=\(cluster)", nil),
                ("/runs/\(run)/approve", ["digest": "0123456789abcdef"]), ("/runs/\(run)/cancel", ["reason": "test"]),
                ("/freeze", ["reason": "test", "cluster": .string(cluster)]),
            ]
            for (path, body) in requests {
                let status = try await site.call(path, body, as: dev).status
                #expect(isAllowed ? status < 300 || status == 409 : status == 403, "\(cluster) \(path): \(status)")
            }
            if isAllowed {
                try await events.writes(run)
            }
        }
        #expect(!events.output.contains("shop"))
        let runs = try await site.call("/runs", as: dev).json["runs"]?.arrayValue
        #expect(runs?.map { $0["clusters"] } == [["staging"], ["staging"]])
        #expect(try await site.call("/nodes", as: dev).json.arrayValue?.map { $0["name"] } == ["web2"])
        #expect(try await site.call("/audit", as: dev).status == 403)
        #expect(try await site.call("/freeze", ["reason": "test"], as: dev).status == 403)
        #expect(try await site.page("/", as: site.signIn("dev")).status == 200)
    }

    @Test func `the runbooks and run ids of another cluster are hidden`() async throws {
        let bank = "bank: { nodes: [{ name: web3, host: 127.0.0.3 }], watch: { manual: [payroll.yaml] } }"
        let site = try Site(
            Self.sections.replacing("clusters: { ", with: "clusters: { \(bank), "),
            files: ["payroll.yaml": "runbook: payroll\nsteps: [{ finish: { outcome: succeeded } }]"]
        )
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (dev, ops) = (try await site.token(for: "dev"), try await site.token(for: "ops"))
        #expect(try await site.call("/runbooks", as: dev).json.text.contains("payroll") == false)
        #expect(try await site.call("/runbooks/payroll", as: dev).status == 404)
        #expect(try await site.call("/runbooks/payroll/plan", ["cluster": "staging"], as: dev).status == 404)
        let started = try await site.call("/runbooks/payroll/start", ["cluster": "bank"], as: ops)
        let refusal = try await site.call("/runs/\(try #require(started.json["run"]?.stringValue))", as: dev)
        #expect(refusal.status == 403 && !refusal.json.text.contains("payroll"), "\(refusal)")
        #expect(try await site.call("/runs/2", as: dev).status == 404)
        let own = try await site.call("/runbooks/greet/start", ["cluster": "staging"], as: dev).json["run"]?.stringValue
        let found = try await site.call("/runs/2", as: dev)
        #expect(found.status == 200 && found.json.text.contains(own ?? "no run"), "\(found)")
    }

    @Test func `a run across clusters needs the permission in each`() async throws {
        let runbook = """
            runbook: greet
            parameters: { side: { type: string } }
            targets: { web: { role: web, cluster: "${{ parameters.side }}" } }
            steps: [{ id: look, probe: { targets: web, tcp: { port: 1 } } }]
            """
        let site = try Site(Self.sections, files: ["greet.yaml": runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let options: JSON = ["cluster": "staging", "parameters": ["side": "shop"]]
        let answer = try await site.call("/runbooks/greet/start", options, as: site.token(for: "dev"))
        #expect(answer.status == 403 && answer.json.text.contains("start:greet:shop"), "\(answer)")
    }
}
