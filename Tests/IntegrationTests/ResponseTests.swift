// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// Runbooks read the JSON and the headers of responses, and probes depend on their target.
@Suite struct ResponseTests {
    private static let runbook = """
        runbook: follow
        targets: { web: { role: web } }
        steps:
          - id: check
            probe:
              targets: web
              http: { url: "http://${{ target.host }}:${{ target.ports.http }}/${{ target.labels.site }}" }
          - id: begin
            request: { url: "http://127.0.0.1:${{ web[0].ports.http }}/task" }
          - id: list
            run: { local: true, command: [echo, '{"used": "93%"}'], effect: reads }
          - id: report
            request:
              method: POST
              effect: reads
              url: "http://127.0.0.1:${{ web[0].ports.http }}/report"
              headers: { User-Task-ID: "${{ steps.begin.result.headers['user-task-id'] }}" }
              body: >-
                ${{ toJSON({
                  'paths': steps.check.results.map(r, r.json.path),
                  'tags': steps.check.results[0].headers['x-tag'],
                  'used': int(regex.extract(fromJSON(steps.list.results[0].stdout).used, '([0-9]+)%').value())
                }) }}
        """

    @Test func `a run passes on what responses and commands returned, and replays the same`() async throws {
        let reports = Mutex<[ScriptedConnection.Request]>([])
        let script: @Sendable (ScriptedConnection, Int) -> Void = { connection, _ in
            guard let request = connection.request() else { return }
            let path = String(request.head[0].split(separator: " ")[1])
            if path == "/report" {
                reports.withLock { $0.append(request) }
            }
            let headers = [
                "User-Task-ID: task-1", "X-Tag: a", "x-tag: b", "Set-Cookie: id=cookie-7", "Connection: close",
            ]
            connection.answer("200 OK", headers: headers, body: #"{"path": "\#(path)"}"#)
        }
        let servers = [try ScriptedServer(script), try ScriptedServer(script)]
        defer {
            for server in servers { server.stop() }
        }
        let nodes = servers.map { "host: 127.0.0.1, roles: [web], ports: { http: \($0.port) }" }
        let project = try Project([
            "follow.yaml": Self.runbook,
            "selfheal.yaml": """
            cluster:
              name: demo
              nodes:
                - { name: web1, \(nodes[0]), labels: { site: east } }
                - { name: web2, \(nodes[1]), labels: { site: west } }
            """,
        ])
        let run = try await project.run("run", "follow.yaml")
        try #require(run.status == 0, "\(run)")
        let report = try #require(reports.withLock { $0.first })
        #expect(report.header("user-task-id") == "task-1")
        #expect(report.text == #"{"paths":["/east","/west"],"tags":"a, b","used":93}"#)

        let id = String(try #require(run.output.split(separator: " ").first))
        let shown = try await project.run("show", id, "--format", "json")
        #expect(shown.output.contains("user-task-id: task-1") && !shown.output.contains("cookie-7"), "\(shown)")
        let replayed = try await project.run("replay", id)
        #expect(replayed.status == 0, "\(replayed)")
    }

    @Test func `a test gives each target's answer, for a probe and for a verify`() async throws {
        let runbook = """
            runbook: restart
            targets: { web: { role: web } }
            steps:
              - id: check
                probe: { targets: web, http: { port: main, path: "/${{ target.name }}" } }
              - id: restart
                run:
                  targets: steps.check.results.filter(r, !r.json.ready).map(r, r.target)
                  command: [reload]
                  effect: changes
                timeout: 5s
                verify:
                  http: { port: main, path: "/${{ target.name }}/new" }
                  expect: result.headers['x-node'] == target.name
            """
        func answers(_ node: String) -> String {
            """
            [{ http: /web1, body: '{"ready": true}' }, { http: /web2, body: '{"ready": false}' }, \
            { http: /web2/new, headers: { X-Node: \(node) } }]
            """
        }
        let tests = """
            tests: runbook.yaml
            given:
              cluster: { nodes: { web1: { roles: web }, web2: { roles: web } } }
              start: { at: 1m }
            cases:
              - { case: right node, answers: \(answers("web2")), expect: { outcome: succeeded } }
              - { case: wrong node, answers: \(answers("web1")), expect: { outcome: failed } }
            """
        let project = try Project(["runbook.yaml": runbook, "runbook.test.yaml": tests])
        let tested = try await Selfheal.run(["test", "\(project.directory)/runbook.test.yaml"])
        withExtendedLifetime(project) {}
        #expect(tested.status == 0, "\(tested)")
    }

    @Test func `a probe without targets has no target`() async throws {
        let project = try Project([
            "bad.yaml": "runbook: bad\nsteps:\n  - { id: a, probe: { http: { url: \"http://${{ target.host }}/\" } } }"
        ])
        let checked = try await project.run("check", "bad.yaml")
        #expect(checked.status == 1 && "\(checked)".contains("'target'"), "\(checked)")
    }

    @Test func `verify reaches a command behind a probe's JSON`() async throws {
        let runbook = """
            runbook: unapproved
            targets: { web: { role: web } }
            steps:
              - { id: check, probe: { http: { url: "http://status.example/" } } }
              - { id: delay, pause: 1s }
              - id: move
                when: steps.check.results[0].json.stale
                run: { targets: web, command: [move], effect: moves_data }
            """
        let project = try Project(["runbook.yaml": runbook])
        let verified = try await Selfheal.run([
            "verify", "\(project.directory)/runbook.yaml", "--prints", #"{"stale": false}"#, "--prints",
            #"{"stale": true}"#,
            "--format", "json",
        ])
        withExtendedLifetime(project) {}
        #expect(verified.status == 1 && verified.output.contains("\"violated\""), "\(verified)")
    }
}
