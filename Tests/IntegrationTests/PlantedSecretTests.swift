// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import Synchronization
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests where secrets arrive, and that they appear nowhere else.
    @Suite struct PlantedSecretTests {
        private static let password = "planted-setting"
        private static let reference = "<secret:DB_PASSWORD>"

        private static func shell(_ script: String, in project: Project) async throws -> Selfheal.Outcome {
            try await Running(["-c", "cd \(project.directory) && \(script)"], program: "/bin/sh").end()
        }

        @Test func `a secret of each source is masked in every output, and git ignores the store`() async throws {
            let environment = [
                "DB_PASSWORD": Self.password, "PARAMETER": "planted-parameter", "KAFKA": "planted-kafka",
                "CHAT": "http://127.0.0.1:1/planted-channel",
            ]
            let files = ["label", "endpoint", "file-parameter"]
            let literals = ["service", "default", "header", "monitor", "other-setting"]
            let planted = ["setting", "parameter", "kafka", "channel"] + files + literals
            let project = try Project(Dictionary(uniqueKeysWithValues: files.map { ($0, "planted-\($0)") }))
            let directory = project.directory
            _ = try Selfheal.write(planted.map { "planted-\($0)\n" }.joined(), "all", in: directory)
            let configuration = """
                cluster:
                  nodes:
                    - name: n1
                      host: 127.0.0.1
                      labels: { admin_token: "${file:label}" }
                      monitors: [{ http: { url: "http://ada:planted-monitor@127.0.0.1:1/" } }]
                services: { db: { start: [ctl, --password, planted-service] } }
                settings: { db_password: "${DB_PASSWORD}", other_token: planted-other-setting }
                defaults: { leak: { api_token: planted-default } }
                kafka: { sasl: { mechanism: PLAIN, user: ada, password: "${KAFKA}" } }
                endpoints: [{ url: "http://127.0.0.1:1", token: "${file:\(directory)/endpoint}", headers: { X-Api-Key: planted-header } }]
                notifications: { channels: { log: { kind: console }, chat: { kind: slack, url: "${CHAT}" } } }
                """
            let runbook = """
                runbook: leak
                parameters: { one: { type: secret }, two: { type: secret }, api_token: { type: string } }
                settings: { db_password: { type: string, default: "" } }
                steps:
                  - id: print
                    run: { local: true, effect: reads, script: "cat \(directory)/all; cat \(directory)/all >&2" }
                  - id: tell
                    notify: { channels: [log], message: "${{ steps.print.results[0].stdout }}" }
                  - id: killed
                    run: { local: true, effect: reads, script: "head -c 10 \(directory)/all; kill -9 $$" }
                """
            _ = try Selfheal.write(configuration, "selfheal.yaml", in: directory)
            _ = try Selfheal.write(runbook, "leak.yaml", in: directory)
            let given = [
                "leak.yaml", "--param", "one=${PARAMETER}", "--param", "two=${file:\(directory)/file-parameter}",
            ]
            let run = try await Selfheal.run(project.arguments(["run"] + given), environment: environment)
            #expect(run.status == 1 && run.complaint.ranges(of: "│ <secret>").count > planted.count, "\(run)")
            var outputs = [run]
            for words in [
                ["show"], ["show", "--format", "json"], ["plan"] + given, ["config", "show"], ["audit", "export"],
                ["support-bundle", "--output", "\(directory)/bundle.tgz"],
            ] {
                let outcome = try await Selfheal.run(project.arguments(words), environment: environment)
                #expect(outcome.status == 0, "\(words): \(outcome)")
                outputs.append(outcome)
            }
            outputs.append(try await Self.shell("tar xzOf bundle.tgz && grep -rao 'planted-.*' .selfheal", in: project))
            for outcome in outputs {
                #expect(!outcome.description.contains("planted-"), "\(outcome)")
            }
            let staged = try await Self.shell("git init -q && git add -A && git ls-files", in: project)
            #expect(staged.output.contains("leak.yaml") && !staged.output.contains(".selfheal"), "\(staged)")
        }

        @Test func `a secret in a URL stays one value`() async throws {
            let seen = Mutex<[String]>([])
            let server = try ScriptedServer { connection, _ in
                while let request = connection.request() {
                    seen.withLock { $0.append(String(request.head[0].split(separator: " ")[1])) }
                    connection.answer("200 OK")
                }
            }
            defer { server.stop() }
            let urls = [
                ("/?t=${{ settings.token }}&b", "/?t=a%2Fb%26c%23d%2B&b"),
                ("/${{ settings.token }}/b", "/a%2Fb%26c%23d%2B/b"), ("/a/${{ settings.token }}", "/a/a/b%26c%23d%2B"),
                ("/?t=${{ settings.old_token }}", "/?t=a%2Fb"),
                ("/?t=${{ parameters.rest }}", "/?t=%3Csecret:%26x=%3E"),
            ]
            let steps = urls.enumerated().map {
                #"  - { id: s\#($0), request: { url: "${{ settings.base }}\#($1.0)" } }"#
            }
            let project = try Project([
                "selfheal.yaml": """
                cluster: {}
                settings: { token: "a/b&c#d+", old_token: a%2Fb, base: "http://ada:sesame@127.0.0.1:\(server.port)" }
                """,
                "send.yaml": """
                runbook: send
                parameters: { rest: { type: string, default: "<secret:&x=>" } }
                settings: { token: { type: string, default: "" }, old_token: { type: string, default: "" }, base: { type: string, default: "" } }
                steps:
                \(steps.joined(separator: "\n"))
                """,
            ])
            let run = try await project.run("run", "send.yaml")
            #expect(seen.withLock { $0 } == urls.map(\.1), "\(run)")
        }

        @Test func `a reference is resolved only if it came from the configuration`() async throws {
            let seen = Mutex<[String: [String]]>([:])
            let server = try ScriptedServer { connection, _ in
                while let request = connection.request() {
                    let path = String(request.head[0].split(separator: " ")[1].dropFirst())
                    seen.withLock { $0[path, default: []].append(request.header("x-value") ?? "") }
                    let body = #"{"whole": "\u003csecret:DB_PASSWORD>", "a": "<sec", "b": "ret:DB_PASSWORD>"}"#
                    connection.answer("200 OK", headers: ["X-Task: \(Self.reference)"], body: body)
                }
            }
            defer { server.stop() }
            let (password, reference) = (Self.password, Self.reference)
            let header = "steps.ask.result.headers['x-task']"
            let values: [(template: String, sent: String)] = [
                ("${{ settings.db_password }}", password), ("${{ parameters.configured }}", password),
                ("${{ nodes[0].labels.token }}", password),
                ("${{ steps.ports.results[0].target.labels.token }}", password),
                ("${{ steps.each.items[0].value }}", password), ("${{ both }}", "\(password) \(reference)"),
                ("${{ \(header) }}", reference), ("${{ steps.ask.result.json.whole }}", reference),
                ("${{ steps.ask.result.json.a }}${{ steps.ask.result.json.b }}", reference),
                ("${{ steps.say.results[0].stdout }}", reference), ("${{ parameters.given }}", reference),
                ("${{ nodes[0].labels.found }}", reference), (reference, reference), ("<secret:>", "<secret:>"),
                ("${{ parameters.given == '' ? settings.db_password : parameters.given }}", reference),
                (
                    "${{ parameters.login }} ${{ settings.db_password }} ${{ \(header) }}",
                    "\(password) \(password) \(reference)"
                ),
            ]
            func request(_ path: String, _ value: String) -> String {
                #"request: { url: "http://127.0.0.1:\#(server.port)/\#(path)", headers: { X-Value: "\#(value)" } }"#
            }
            let sending = values.enumerated().map { "  - { id: send_\($0), \(request("\($0)", $1.template)) }" }
            let project = try Project([
                "targets.json": #"[{"targets": ["127.0.0.1"], "labels": {"found": "\#(reference)"}}]"#,
                "selfheal.yaml": """
                cluster: { nodes: [{ discover: { file_sd: targets.json }, roles: [db], labels: { token: "${DB_PASSWORD}" } }] }
                settings: { db_password: "${DB_PASSWORD}" }
                defaults: { send: { configured: "${DB_PASSWORD}" } }
                fixed_parameters: { inner: { fixed: "${DB_PASSWORD}" } }
                """,
                "inner.yaml": """
                runbook: inner
                parameters: { value: { type: string }, fixed: { type: string, default: "" } }
                steps: [{ id: send, \(request("called", "${{ parameters.value }} ${{ parameters.fixed }}")) }]
                """,
                "send.yaml": """
                runbook: send
                parameters: { given: { type: string }, configured: { type: string }, login: { type: secret } }
                settings: { db_password: { type: string, default: "" } }
                targets: { nodes: { role: db } }
                steps:
                  - { id: ask, \(request("ask", "none")) }
                  - { id: say, run: { local: true, effect: reads, command: [printf, "${{ \(header) }}"] } }
                  - { id: ports, probe: { targets: nodes, tcp: { port: \(server.port) } } }
                  - { id: join, set: { both: "settings.db_password + ' ' + \(header)" } }
                  - { id: pass_on, call: { runbook: inner, with: { value: both } } }
                  - id: each
                    for_each: { as: one, in: "[settings.db_password, \(header)]" }
                    steps: [{ id: send, \(request("each", "${{ one }}")) }]
                \(sending.joined(separator: "\n"))
                """,
            ])
            let run = try await Selfheal.run(
                project.arguments([
                    "run", "send.yaml", "--param", "given=\(reference)", "--param", "login=${DB_PASSWORD}",
                ]),
                environment: ["DB_PASSWORD": password]
            )
            try #require(run.status == 0, "\(run)")
            let sent = seen.withLock { $0 }
            for (index, value) in values.enumerated() {
                #expect(sent["\(index)"] == [value.sent], "\(value.template)")
            }
            #expect(sent["called"] == ["\(password) \(reference) \(password)"])
            #expect(sent["each"] == [password, reference])
        }
    }
}
