// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import Synchronization
import TestSupport
import Testing

@Suite struct DiagnoseTests {
    private static let runbook = """
        runbook: revive
        targets: { web: { role: web } }
        triggers: [{ condition: "web.exists(n, n.health == 'down')", for: 1s }]
        steps:
          - id: route
            choose:
              - { when: "web.exists(n, n.health == 'down')", next: fix }
              - otherwise: leave
              - if_unknown: leave
          - { id: fix, run: { local: true, command: [echo, fixed], effect: changes } }
          - { id: done, finish: { outcome: succeeded } }
          - { id: leave, finish: { outcome: not_needed } }
        """

    private static func site(down port: UInt16, and other: String = "", rules: String = "rules: {}") throws -> Site {
        let site = try Site(files: ["revive.yaml": self.runbook, "rules.yaml": rules])
        let text = """
            cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1, port: \(port), roles: [web] }, \(other)] }
            http: { listen: "127.0.0.1:\(site.port)" }
            monitoring: { interval: 1s, timeout: 900ms }
            watch: { runbooks: [revive.yaml], ask: { from: ["role:sre"] } }
            diagnosis: { rules: rules.yaml }
            \(Site.people)

            """
        _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
        return site
    }

    /// Returns the API's view of the triggered run once it waits for approval.
    private static func waitingRun(in site: Site, as token: String) async throws -> (id: String, detail: JSON) {
        var id: String?
        try await waitUntil("a run waits for approval") {
            id = try await site.call("/runs?state=waiting_for_approval", as: token).json["runs"]?[0]?["run"]?
                .stringValue
            return id != nil
        }
        let run = try #require(id)
        return (run, try await site.call("/runs/\(run)", as: token).json)
    }

    @Test(.enabled("needs network namespaces and nftables") { await canFilterInPrivateNetwork() })
    func `each injected fault is ranked first`() async throws {
        let script = "\(Selfheal.repository)/scripts/diagnosis-lab"
        let lab = try await Running([], program: script, environment: ["SELFHEAL": Selfheal.path]).end()
        #expect(lab.status == 0 && lab.output.contains("single faults: 19 of 19 right"), "\(lab)")
    }

    @Test func `a node without SSH lacks host evidence, and a healthy node has no cause`() async throws {
        let (closed, open) = (try ClosedPort(), try ClosedPort())
        open.listenWithoutAnswering()
        let nodes = [("pod1", closed), ("pod2", open)].map { "{ name: \($0), host: 127.0.0.1, port: \($1.port) }" }
        let project = try Project(["selfheal.yaml": "cluster: { nodes: [\(nodes.joined(separator: ", "))] }"])
        let all = try await project.run("diagnose")
        #expect(all.status == 1 && all.output.contains("1. The service is not running"), "\(all)")
        #expect(all.output.contains("Not checked (no host evidence: the node has no SSH access)"))
        #expect(!all.output.contains("pod2"))
        let healthy = try await project.run("diagnose", "pod2")
        #expect(healthy.status == 0 && healthy.output.contains("No cause found"), "\(healthy)")
        let typo = try await project.run("diagnose", "podd1")
        #expect(typo.status == 2 && typo.complaint.contains("did you mean 'pod1'?"), "\(typo)")
        let missing = try await project.run("diagnose", "--rules", "absent.yaml")
        #expect(missing.status == 2 && missing.complaint.contains("cannot be read"), "\(missing)")
        #expect(try FileManager.default.contentsOfDirectory(atPath: project.directory) == ["selfheal.yaml"])
        withExtendedLifetime((closed, open)) {}
    }

    @Test func `a member of a lost quorum is sent to the runbook, and another service may be started`() async throws {
        let closed = try ClosedPort()
        let members = (1...3).map { "{ name: zk\($0), host: 127.0.0.\($0), port: \(closed.port) }" }.joined(
            separator: ", "
        )
        let web = "{ name: web1, host: 127.0.0.4, port: \(closed.port) }"
        let project = try Project(["selfheal.yaml": "cluster: { zookeeper_nodes: [\(members)], nodes: [\(web)] }"])
        for (node, advice) in [
            (
                "zk1",
                "Do not start it manually. Use runbook zookeeper_quorum_loss, because zk1 is down, and may not have"
            ),
            ("web1", "that it exited, and then start it."),
        ] {
            let output = try await project.run("diagnose", node).output
            #expect(output.split(whereSeparator: \.isWhitespace).joined(separator: " ").contains(advice), "\(output)")
        }
        withExtendedLifetime(closed) {}
    }

    @Test func `a triggered run is diagnosed for its approvers, its report and its test`() async throws {
        let port = try ClosedPort()
        let rule = "{ title: <b>Own</b>, score: 99, when: node.failing, evidence: e, recommendation: r }"
        let site = try Self.site(down: port.port, rules: "rules: { own: \(rule) }")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("was diagnosed: web1: own")
        let token = try await site.token(for: "lin")
        let (run, detail) = try await Self.waitingRun(in: site, as: token)
        #expect(detail["diagnosis"]?["nodes"]?[0]?["causes"]?[1]?["rule"]?.stringValue == "process_not_running")
        let page = try await site.page("/runs/\(run)/approval", as: try await site.signIn("lin"))
        #expect(page.html.contains("web1: &#60;b&#62;Own") && page.html.contains("no host evidence"), "\(page.html)")

        #expect(try await site.project.run("approve", run).status == 0)
        try await daemon.writes("ended as succeeded")
        port.listenWithoutAnswering()
        let recorded = try await site.project.run("diagnose", run)
        #expect(recorded.output.hasPrefix("web1: down"), "\(recorded)")
        let current = try await site.project.run("diagnose", run, "--now")
        #expect(current.output.hasPrefix("web1: up"), "\(current)")
        let report = try await site.project.run("report", run).output
        #expect(report.contains("A trigger started the run") && report.contains(#"**\<b\>Own\</b\>.**"#), "\(report)")
        let test = try await site.project.passingTest(of: run)
        #expect(test.contains("path: [route, fix, done]"))
    }

    @Test func `a run is approved and ends while its diagnosis waits for a peer`() async throws {
        let port = try ClosedPort()
        // It answers the daemon's first probe, and leaves that of the diagnosis waiting.
        let isWaiting = Mutex(false)
        let peer = try ScriptedServer { connection, number in
            _ = connection.request()
            if number == 0 {
                connection.answer("200 OK")
            } else {
                isWaiting.withLock { $0 = true }
                connection.waitUntilClosed()
            }
        }
        defer { peer.stop() }
        let monitor = "{ http: { port: \(peer.port), path: / }, interval: 10m, timeout: 5m }"
        let other = "{ name: slow, host: 127.0.0.1, monitors: [\(monitor)] }"
        let site = try Self.site(down: port.port, and: other, rules: "rules: [broken]")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let token = try await site.token(for: "lin")
        try await waitUntil("the diagnosis to reach the peer") { isWaiting.withLock { $0 } }
        let (run, detail) = try await Self.waitingRun(in: site, as: token)
        #expect(detail["diagnosis"]?["nodes"]?.arrayValue?.isEmpty == true, "the diagnosis should be running")
        let digest = try #require(detail["gates"]?[0]?["digest"]?.stringValue)
        let vote = try await site.call("/runs/\(run)/approve", ["digest": .string(digest)], as: token)
        #expect(vote.status == 200, "\(vote)")
        try await daemon.writes("ended as succeeded")
        #expect(!daemon.output.contains("was diagnosed"))
        peer.stop()
        try await daemon.writes("was diagnosed")
        let recorded = try await site.project.run("diagnose", run, "--set", "diagnosis.rules=[]")
        #expect(
            recorded.output.contains("no host evidence") && recorded.output.contains("were not applied"),
            "\(recorded)"
        )
        // The peer's result came after the command, and the node's own before it.
        #expect(recorded.output.contains("1. The service is not running"), "\(recorded)")
        let facts = try await site.project.run("diagnose", run, "--json", "--set", "diagnosis.rules=[]")
        #expect(facts.output.contains("the run began its first command"), "\(facts)")
        withExtendedLifetime(port) {}
    }

    @Test func `results that arrive after the run's first command name no cause`() async throws {
        let port = try ClosedPort()
        // It fails the daemon's probe, and leaves that of the diagnosis waiting.
        let server = try ScriptedServer { connection, number in
            _ = connection.request()
            if number == 0 {
                connection.answer("503 Service Unavailable")
            } else {
                connection.waitUntilClosed()
            }
        }
        defer { server.stop() }
        let monitor = "{ http: { port: \(server.port), path: / }, interval: 10m, timeout: 5m }"
        let site = try Self.site(
            down: port.port,
            and: "{ name: web2, host: 127.0.0.1, roles: [web], monitors: [\(monitor)] }"
        )
        let runbook = """
            runbook: revive
            targets: { web: { role: web } }
            triggers: [{ condition: "web.all(n, n.health == 'down')", for: 1s }]
            autonomy: automatic
            mass_failure: true
            steps: [{ id: fix, run: { local: true, command: [echo, fixed], effect: changes } }]
            """
        _ = try Selfheal.write(runbook, "revive.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, _) = try await Self.waitingRun(in: site, as: try await site.token(for: "lin"))
        #expect(try await site.project.run("approve", run).status == 0)
        try await daemon.writes("ended as succeeded")
        server.stop()
        var report = ""
        try await waitUntil("the diagnosis is recorded") {
            report = try await site.project.run("report", run).output
            return report.contains("Diagnosed automatically")
        }
        #expect(report.contains("No node was diagnosed") && !report.contains("Node **web"), "\(report)")
        withExtendedLifetime(port) {}
    }
}
