// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    /// Tests the authoring tools: `new`, `check` in all formats, `graph` and an editor session.
    @Suite struct AuthorToolTests {
        private static let bad = "runbook: a\nsteps:\n  - id: look\n    pause: 1s\n    next: lok\n    if_failed: lok\n"

        private static func inDirectory(_ body: (String) async throws -> Void) async throws {
            let directory = "/tmp/selfheal-it-\(UUID().uuidString.prefix(8))"
            try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
            defer { try? FileManager.default.removeItem(atPath: directory) }
            try await body(directory)
        }

        @Test(arguments: ["service", "repair", "rolling", "report"])
        func `a new runbook passes check, verify and its test, and nothing is overwritten`(kind: String) async throws {
            try await Self.inDirectory { directory in
                let made = try await Selfheal.run("new", "mend_it", "--kind", kind, "--folder", directory)
                #expect(made.status == 0, "\(made)")
                let check = try await Selfheal.run("check", "--strict", "\(directory)/mend_it.yaml")
                #expect(check.status == 0, "\(check)")
                let proof = try await Selfheal.run("verify", "\(directory)/mend_it.yaml")
                #expect(proof.status == 0, "\(proof)")
                let test = try await Selfheal.run("test", "\(directory)/mend_it.yaml")
                #expect(test.status == 0 && test.complaint.isEmpty, "\(test)")
                let simulation = try await Selfheal.run("simulate", "\(directory)/mend_it.yaml")
                #expect(simulation.status == 0, "\(simulation)")
                let ofCase = try await Selfheal.run("simulate", "\(directory)/mend_it.yaml", "--case", "no such case")
                #expect(ofCase.status == 2 && ofCase.complaint.contains("give --case one of these"), "\(ofCase)")
                let again = try await Selfheal.run("new", "mend_it", "--folder", directory)
                #expect(again.status == 1 && again.complaint.contains("already"), "\(again)")
                let wrong = try await Selfheal.run("new", "../Mend", "--folder", directory)
                #expect(wrong.status == 2, "\(wrong)")
            }
        }

        @Test func `verification respects the memory limit`() async throws {
            let runbook = "\(Selfheal.repository)/runbooks/zookeeper_quorum_loss.yaml"
            let proof = try await Selfheal.run("verify", "--memory", "1", runbook)
            #expect(proof.status == 1, "\(proof)")
            #expect(proof.output.contains("the memory limit was reached; raise it with --memory"), "\(proof)")
        }

        @Test func `the JSON output of verify includes the diagnostics of an invalid runbook`() async throws {
            try await Self.inDirectory { directory in
                try "runbook: mend\nsteps: []\n".write(toFile: "\(directory)/a.yaml", atomically: true, encoding: .utf8)
                let proof = try await Selfheal.run("verify", "--format", "json", "\(directory)/a.yaml")
                #expect(proof.status == 1)
                #expect(proof.output.contains("\"proved\": false") && proof.output.contains("\"RB0111\""), "\(proof)")
            }
        }

        @Test func `command output can be assumed with an option`() async throws {
            let text = """
                runbook: halting
                targets: { ensemble: { role: zookeeper } }
                steps:
                  - { id: which, probe: { targets: "[ensemble[0]]", ssh: { command: [which] } } }
                  - id: halt
                    run: { targets: "ensemble.filter(n, n.name == steps.which.results[0].stdout)", service: zookeeper, do: start }
                    timeout: 1m
                on_failure:
                  - { id: tell, notify: { channels: [oncall], message: failed } }
                """
            try await Self.inDirectory { directory in
                let path = try Selfheal.write(text, "halting.yaml", in: directory)
                let bare = try await Selfheal.run("verify", "--begin", "ensemble=up", path)
                #expect(bare.status == 0 && bare.output.contains("guessed   as true, false and unknown"), "\(bare)")
                let assumed = try await Selfheal.run("verify", "--begin", "ensemble=up", "--prints", "zk2", path)
                #expect(assumed.output.contains("✓ every step can be reached"), "\(assumed)")
                #expect(assumed.output.contains("command output is empty or 'zk2'"), "\(assumed)")
            }
        }

        // Every log is valid against the OASIS schema, whatever is wrong with the file. The third-party jsonschema tool
        // validates the logs of different errors.
        @Test func `SARIF logs are valid against the published schema`() async throws {
            let right = "runbook: a\nsteps:\n  - id: a\n    pause: 1s\n"
            let texts = [
                "mistakes": Self.bad, "nothing": "", "a NUL": "runbook: \u{0}\n", "right": right,
                "no YAML": right.replacingOccurrences(of: "    pause", with: "   pause"),
                "warning": right.replacingOccurrences(of: "steps", with: "parameters: { p: { type: int } }\nsteps"),
                "calls": right.replacingOccurrences(of: "pause: 1s", with: "call: { runbook: mistakes.yaml }"),
            ]
            try await Self.inDirectory { directory in
                for (name, text) in texts {
                    _ = try Selfheal.write(text, "\(name).yaml", in: directory)
                }
                var logs: [String] = []
                for name in texts.keys.sorted() + ["absent"] {
                    let check = try await Selfheal.run("check", "--format", "sarif", "\(directory)/\(name).yaml")
                    #expect(check.output.contains("\"level\"") == (name != "right"), "\(name)")
                    logs.append(try Selfheal.write(check.output, "\(name).sarif", in: directory))
                }
                let verdict = try await Running(logs, program: "\(Selfheal.repository)/scripts/check-sarif").end()
                #expect(verdict.status == 0 && verdict.output == "8 logs, valid\n", "\(verdict)")
            }
        }

        // Checks the SARIF 2.1.0 requirements for the properties that we write.
        @Test func `a SARIF log has what the standard requires`() async throws {
            try await Self.inDirectory { directory in
                let path = try Selfheal.write(Self.bad, "a b.yaml", in: directory)
                let check = try await Selfheal.run("check", "--format", "sarif", path)
                #expect(check.status == 1)
                let log = try #require(
                    try JSONSerialization.jsonObject(with: Data(check.output.utf8)) as? [String: Any]
                )
                #expect(log["version"] as? String == "2.1.0")
                let run = try #require((log["runs"] as? [[String: Any]])?.first)
                let driver = try #require((run["tool"] as? [String: Any])?["driver"] as? [String: Any])
                #expect(driver["name"] as? String == "selfheal")
                let rules = try #require(driver["rules"] as? [[String: Any]])
                let results = try #require(run["results"] as? [[String: Any]])
                #expect(results.count == 1)
                for result in results {
                    let index = try #require(result["ruleIndex"] as? Int)
                    #expect(rules[index]["id"] as? String == result["ruleId"] as? String)
                    #expect(["error", "warning"].contains(result["level"] as? String))
                    #expect((result["message"] as? [String: Any])?["text"] is String)
                    let location = try #require((result["locations"] as? [[String: Any]])?.first)
                    let place = try #require(location["physicalLocation"] as? [String: Any])
                    let artifact = try #require(place["artifactLocation"] as? [String: Any])
                    #expect(artifact["uri"] as? String == "file://\(directory)/a%20b.yaml")
                    let region = try #require(place["region"] as? [String: Any])
                    #expect(region["startLine"] as? Int == 5 && region["startColumn"] as? Int == 11)
                    #expect(result["relatedLocations"] != nil, "the second place is told as well")
                    #expect(result["fixes"] != nil)
                }
            }
        }

        @Test func `a file that is watched is checked whenever it changes`() async throws {
            try await Self.inDirectory { directory in
                let path = try Selfheal.write(Self.bad, "a.yaml", in: directory)
                let life = try Running(["check", "--watch", path])
                defer { life.signal(SIGKILL) }
                try await life.says("\(path): 1 error")
                // An atomic write creates a new file under the old name, as editors do.
                _ = try Selfheal.write(Self.bad.replacingOccurrences(of: "lok", with: "again"), "a.yaml", in: directory)
                try await life.says("\(path): 1 error", times: 2)
                let good = "runbook: a\nsteps:\n  - id: look\n    pause: 1s\n"
                _ = try Selfheal.write(good, "a.yaml", in: directory)
                try await life.says("\(path): 1 step, no errors")
                // A change to a newly called runbook also triggers a check.
                _ = try Selfheal.write(good.replacing("runbook: a", with: "runbook: b"), "b.yaml", in: directory)
                _ = try Selfheal.write(
                    good.replacing("pause: 1s", with: "call: { runbook: b }"),
                    "a.yaml",
                    in: directory
                )
                try await life.says("no errors", times: 2)
                _ = try Selfheal.write("runbook: b\nsteps: [{ id: a, pause: 1s, bogus: 1 }]\n", "b.yaml", in: directory)
                try await life.says("\(path): 1 error", times: 3)
            }
        }

        @Test func `a runbook is drawn as SVG, or the missing package is named`() async throws {
            let runbook = "examples/first_runbook.yaml"
            let dot = try await Selfheal.run("graph", "--format", "dot", runbook)
            #expect(dot.status == 0 && dot.output.hasPrefix("digraph {"), "\(dot)")
            for part in ["hexagon", "peripheries=2", "cluster_", "style=dashed"] {
                #expect(dot.output.contains(part), "\(part)")
            }
            let without = try await Selfheal.run(
                ["graph", "--format", "svg", runbook],
                environment: ["PATH": "/nowhere"]
            )
            #expect(without.status == 3 && without.complaint.contains("apt-get install graphviz"), "\(without)")
            let svg = try await Selfheal.run("graph", "--format", "svg", runbook)
            #expect(svg.status == 0 && svg.output.contains("<svg"), "\(svg.complaint)")
        }

        // The graph shows each step's enclosing list and the effects of a called runbook.
        @Test func `a step is drawn in its own list, and a call with its actions`() async throws {
            try await Self.inDirectory { directory in
                let halt = """
                    runbook: halt
                    targets: { brokers: { role: kafka_broker } }
                    steps:
                      - id: stop
                        run: { targets: brokers, service: kafka, do: stop }
                        timeout: 6m
                    """
                _ = try Selfheal.write(halt, "halt.yaml", in: directory)
                let text = """
                    runbook: both
                    steps:
                      - id: split
                        parallel:
                          branches:
                            one: [{ id: first, pause: 1s }]
                            two: [{ id: second, call: { runbook: halt } }]
                    """
                let path = try Selfheal.write(text, "both.yaml", in: directory)
                for (format, end) in [("dot", "}"), ("mermaid", "end")] {
                    let graph = try await Selfheal.run("graph", "--format", format, path)
                    #expect(graph.status == 0 && graph.output.contains("call halt: stops"), "\(graph)")
                    // Both formats place a step in the box whose lines name it.
                    let boxes = graph.output.components(separatedBy: "subgraph").dropFirst()
                    #expect(boxes.count == 2)
                    for box in boxes {
                        let inside = box.components(separatedBy: "\n  \(end)\n")[0]
                        #expect(!inside.contains("split"), "\(graph.output)")
                    }
                }
            }
        }

        @Test func `explain works wherever the binary is copied`() async throws {
            try await Self.inDirectory { directory in
                let program = "\(directory)/selfheal"
                try FileManager.default.copyItem(atPath: Selfheal.path, toPath: program)
                for code in ["RB0201", "rb201", "201"] {
                    let page = try await Running(["explain", code], program: program).end()
                    #expect(page.status == 0 && page.output.hasPrefix("# RB0201: "), "\(page)")
                }
                let path = try Selfheal.write(Self.bad, "a.yaml", in: directory)
                let check = try await Running(["check", "--format", "sarif", path], program: program).end()
                for part in ["shortDescription", "fullDescription", "markdown"] {
                    #expect(check.output.contains("\"\(part)\""), "\(check.output)")
                }
            }
        }

        @Test func `a renamed incident is listed once, and its old name still works`() async throws {
            let both = try await Selfheal.run("incidents", "--only", "failover_data_loss")
            #expect(both.status == 0 && both.output.ranges(of: "failover_data_loss").count == 1, "\(both)")
            let old = try await Selfheal.run("incidents", "--only", "seed_failover_data_loss")
            #expect(old.status == 0 && old.output.contains("seed_failover_data_loss"), "\(old)")
        }

        @Test func `public incidents are simulated and shown in one table`() async throws {
            let table = try await Selfheal.run("incidents", "--only", "bitnami")
            #expect(table.status == 0, "\(table)")
            for part in ["what unguarded automation did", "bitnami_32542_empty_majority", "data loss"] {
                #expect(table.output.contains(part), "\(part): \(table.output)")
            }
            let json = try await Selfheal.run("incidents", "--only", "bitnami", "--format", "json")
            #expect(json.status == 0 && json.output.contains("\"harms\": []"), "\(json)")
            let none = try await Selfheal.run("incidents", "--only", "nothing of the kind")
            #expect(none.status == 2 && none.complaint.contains("available: aws_2017_wrong_argument"), "\(none)")
            let nowhere = try await Selfheal.run("incidents", "docs")
            #expect(
                nowhere.status == 2 && nowhere.complaint.contains("there is no '*.scenario.yaml' in 'docs'"),
                "\(nowhere)"
            )
        }

        @Test func `an editor has a session over standard input and output`() async throws {
            let editor = try Editor()
            defer { editor.process.stop() }
            let capabilities = try await editor.request("initialize", ["capabilities": [String: Any]()])
            #expect(capabilities["capabilities"] != nil)
            let uri = "file:///a.yaml"
            try await editor.notify(
                "textDocument/didOpen",
                ["textDocument": ["uri": uri, "languageId": "yaml", "version": 1, "text": Self.bad]]
            )
            let notified = try await editor.read()
            #expect(notified["method"] as? String == "textDocument/publishDiagnostics")
            // Malformed messages get an error response and do not end the session.
            await editor.send(raw: "Content-Length: 4\r\n\r\n{bad")
            #expect(try await editor.read()["error"] != nil)
            let place: [String: Any] = ["textDocument": ["uri": uri], "position": ["line": 4, "character": 12]]
            let completion = try await editor.request("textDocument/completion", place)
            #expect((completion["items"] as? [[String: Any]])?.contains { $0["label"] as? String == "look" } == false)
            let hover = try await editor.request(
                "textDocument/hover",
                ["textDocument": ["uri": uri], "position": ["line": 3, "character": 6]]
            )
            let page = (hover["contents"] as? [String: Any])?["value"] as? String
            #expect(page?.hasPrefix("# pause") ?? false)
            _ = try await editor.request("shutdown", [:])
            try await editor.notify("exit", [:])
            #expect(try await editor.process.end().status == 0)
        }
    }
}

/// A minimal language client.
private final class Editor {
    let process: TestProcess
    /// The number of bytes of output that have been read.
    private var offset = 0
    private var next = 0

    init() throws {
        self.process = try TestProcess(Selfheal.path, ["lsp"], input: .interactive, output: .captured)
    }

    func send(raw text: String) async {
        await self.process.send(Array(text.utf8))
    }

    func notify(_ method: String, _ parameters: [String: Any]) async throws {
        try await self.send(["jsonrpc": "2.0", "method": method, "params": parameters])
    }

    private func send(_ message: [String: Any]) async throws {
        let body = try JSONSerialization.data(withJSONObject: message)
        await self.process.send(Array("Content-Length: \(body.count)\r\n\r\n".utf8) + body)
    }

    /// Sends a request and returns its result, which is empty for null.
    func request(_ method: String, _ parameters: [String: Any]) async throws -> [String: Any] {
        self.next += 1
        try await self.send(["jsonrpc": "2.0", "id": self.next, "method": method, "params": parameters])
        while true {
            let message = try await self.read()
            if message["id"] as? Int == self.next {
                return message["result"] as? [String: Any] ?? [:]
            }
        }
    }

    func read() async throws -> [String: Any] {
        var body = Data()
        try await self.process.wait(to: "send a message") { captured in
            let unread = captured.output[self.offset...]
            guard let end = unread.range(of: Data("\r\n\r\n".utf8)) else { return false }
            let header = String(decoding: unread[..<end.lowerBound], as: UTF8.self)
            let length = Int(header.split(separator: " ").last ?? "") ?? 0
            body = unread[end.upperBound...].prefix(length)
            return body.count == length
        }
        self.offset = body.endIndex
        return try JSONSerialization.jsonObject(with: Data(body)) as? [String: Any] ?? [:]
    }
}
