// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Finding runs and reading reports, on the command line, in the API and in the console.
@Suite struct HistoryTests {
    private static func ids(_ outcome: Selfheal.Outcome) throws -> [String] {
        try #require(try JSON(parsing: outcome.output).arrayValue, "\(outcome)").compactMap { $0["run"]?.stringValue }
    }

    @Test func `runs are filtered in the same way everywhere`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let token = try await site.token(for: "oli")
        let first = String(
            try await site.remote("run", "greet", "--param", "who=web1", as: token).output.prefix { $0 != " " }
        )
        let waiting = try await site.runAtGate().run
        let last = String(try await site.remote("run", "greet", as: token).output.prefix { $0 != " " })
        let created = try #require(
            try await site.call("/runs/\(waiting)", as: token).json["summary"]?["created_at"]?.text
        )
        let milliseconds = try #require(Int64(created))
        let day = CivilDateTime(unixMilliseconds: milliseconds).dateText
        let visitor = try await site.signIn("oli")
        let cases: [(filters: KeyValuePairs<String, String>, runs: [String])] = [
            (["since": created], [last, waiting]), (["until": created], [waiting, first]), (["until": "1h"], []),
            (["since": day, "until": day, "search": "THE"], [waiting]), (["search": "gre"], [last, first]),
            (["runbook": "gre"], []), (["runbook": "greet", "since": "1h"], [last, first]), (["node": "web1"], [first]),
            (["outcome": "unfinished"], [waiting]), (["outcome": "succeeded", "until": created], [first]),
        ]
        for (filters, runs) in cases {
            let words = ["runs", "--format", "json"] + filters.flatMap { ["--\($0)", $1] }
            #expect(try await Self.ids(Selfheal.run(site.project.arguments(words))) == runs, "\(words)")
            let remote = try await Selfheal.run(
                words + ["--server", site.address],
                environment: ["SELFHEAL_TOKEN": token]
            )
            #expect(try Self.ids(remote) == runs, "\(words)")
            let names = ["search": "q", "runbook": "only"]
            let query = filters.map { "\(names[$0] ?? $0)=\($1)" }.joined(separator: "&")
            let html = try await site.page("/runs?\(query)", as: visitor).html
            #expect([last, waiting, first].filter { html.contains("runs/\($0)") } == runs, "\(query)")
        }
        #expect(try await site.page("/runs?node=web1", as: visitor).field("node") == "web1")
        let found = try await site.page("/runs?q=CLEAN&outcome=unfinished", as: visitor).html
        #expect([last, waiting, first].filter { found.contains("runs/\($0)") } == [waiting])
        let refused = try await site.page("/runs?q=kept&since=soon", as: visitor)
        #expect(refused.status == 400 && refused.field("q") == "kept" && refused.html.contains("such as 12h"))
        let page = try await site.call("/runs?search=greet&outcome=succeeded&limit=1", as: token).json
        #expect(page["runs"]?[0]?["run"] == .string(last) && page["next"] == .string(last))
        #expect(
            try await site.call("/runs?search=greet&before=\(last)", as: token).json["runs"]?[0]?["run"]
                == .string(first)
        )
        for query in ["since=2026-02-30", "until=11/12/2026", "since=1h&until=2h", "state=failed&outcome=failed"] {
            #expect(try await site.call("/runs?\(query)", as: token).status == 400, "\(query)")
        }
        #expect(try await site.project.run("runs", "--outcome", "fine").status == 2)
        #expect(try await site.project.run("runs", "--node", "db1").complaint.contains("no run matches"))
    }

    @Test func `reports and diagnoses through the API are those of the command`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (token, viewer) = (try await site.token(for: "oli"), try await site.token(for: "vic"))
        let hidden = try await site.runAtGate().run
        #expect(try await site.remote("run", "greet", as: token).status == 0)
        for words in [["report"], ["report", "--json"], ["report", "--as-test"], ["diagnose", "role:web"]] {
            let local = try await Selfheal.run(site.project.arguments(words))
            let remote = try await Selfheal.run(
                words + ["--server", site.address],
                environment: ["SELFHEAL_TOKEN": token]
            )
            #expect(remote.output == local.output && !local.output.isEmpty, "\(remote)\n\(local)")
            #expect(remote.status == local.status, "\(remote)")
        }
        let period = try await site.remote("report", "--since", "1h", as: viewer)
        #expect(period.output.contains("greet") && !period.output.contains("clean"), "\(period)")
        for path in ["/runs/\(hidden)/report", "/runs/\(hidden)/test", "/diagnosis", "/diagnosis?target=\(hidden)"] {
            #expect(try await site.call(path, as: viewer).status == 403, "\(path)")
        }
        #expect(try await site.remote("diagnose", "wbe1", as: token).status == 2)
    }

    @Test func `show names the trigger, and a report lists each run that observe mode did not start`() async throws {
        func runbook(_ name: String, _ autonomy: String) -> String {
            """
            runbook: \(name)
            autonomy: \(autonomy)
            parameters: { place: { type: string } }
            triggers: [{ alert: \(name), parameters: { place: place } }]
            steps: [{ id: done, finish: { outcome: succeeded, message: "${{ parameters.place }}" } }]
            """
        }
        let site = try Site(files: ["shy.yaml": runbook("shy", "observe"), "bold.yaml": runbook("bold", "automatic")])
        let text = """
            cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1 }] }
            http: { listen: "127.0.0.1:\(site.port)", alertmanager: { open: true } }
            watch: { runbooks: [shy.yaml, bold.yaml] }
            \(Site.people)
            \(Site.permissions)

            """
        _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let alerts = ([("bold", 0)] + (1...5).map { ("shy", $0) }).map {
            #"{"status":"firing","labels":{"alertname":"\#($0)","place":"p\#($1)"},"startsAt":"t"}"#
        }
        let body = #"{"version":"4","alerts":[\#(alerts.joined(separator: ","))]}"#
        let answer = try await RawClient.post(port: site.port, "/alertmanager", body)
        try #require(answer.status == 200, "\(answer)")
        try await waitUntil("five firings to be stored") {
            let report = try await site.project.run("report", "--since", "1h", "--json")
            return try JSON(parsing: report.output)["observed"]?.arrayValue?.count == 5
        }
        let viewer = try await site.token(for: "vic")
        #expect(try await !site.remote("report", "--since", "1h", as: viewer).output.contains("shy"))
        try await daemon.writes("succeeded")
        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        let report = try await site.project.run("report", "--since", "1h")
        #expect(report.output.contains("| shy | 5 |") && report.output.contains("p3"), "\(report)")
        #expect(try await !site.project.run("report", "--since", "1ms").output.contains("| shy |"))
        let shown = try await site.project.run("show")
        #expect(shown.output.firstMatch(of: /\ntrigger +[^\n]*bold/) != nil, "\(shown)")
    }
}
