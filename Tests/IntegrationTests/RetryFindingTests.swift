// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Changes files, secrets and nodes between a run over a real sshd and its retry.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct RetryFindingTests {
    @Test(arguments: ["targets: web", "local: true"])
    func `a retry skips a write only while the file, its secret and its node are unchanged`(place: String) async throws
    {
        let host = try await ServiceHost()
        defer { host.stop() }
        let (directory, secret) = (host.directory, "the-first-made-up-word")
        try await host.add("web1", role: "web", port: host.port.port, command: ["sleep", "600"])
        try host.configure("settings: { password: '${PASSWORD}' }")
        func write(_ text: String, _ name: String) throws {
            _ = try Selfheal.write(text, name, in: directory)
        }
        func run(_ words: String..., password: String = secret) async throws -> (status: Int, text: String) {
            let result = try await Selfheal.run(
                host.project.arguments(words),
                environment: ["PASSWORD": password, "HOME": host.home]
            )
            return (Int(result.status), result.output + result.complaint)
        }
        let runbook = """
            runbook: job
            settings: { password: { type: string, default: "" } }
            targets: { web: { role: web } }
            steps:
              - { id: plain, file: { \(place), path: \(directory)/plain, content: new, mode: "0644" } }
              - { id: secret, file: { \(place), path: \(directory)/secret, content: "${{ settings.password }}" } }
              - { id: load, run: { targets: web, script: "echo load >>\(directory)/loads", effect: changes } }
              - { id: last, run: { targets: web, command: [test, -e, \(directory)/repaired], effect: changes } }
            """
        try write(runbook, "job.yaml")
        let older = String(try await run("run", "job.yaml").text.prefix { $0 != " " })
        let id = String(try await run("run", "job.yaml").text.prefix { $0 != " " })
        try write("", "repaired")
        func expectRefusal(of id: String = id, password: String = secret, naming text: String) async throws {
            let retry = try await run("retry", id, "--yes", password: password)
            #expect(retry.status == 1 && retry.text.contains(text) && !retry.text.contains("made-up"), "\(retry)")
            #expect(host.text(of: "loads") == "load\nload\n")
        }

        try await expectRefusal(of: older, naming: "\(id) of 'job', requested by")
        try await expectRefusal(of: older, naming: "with the same parameters, has changed web1 since")
        try await expectRefusal(password: "another-made-up-word", naming: "may have changed since")
        for name in ["plain", "secret"] {
            let content = host.text(of: name)
            try write("reverted", name)
            try await expectRefusal(naming: "/\(name) has changed")
            try write(content, name)
        }
        chmod("\(directory)/plain", 0o600)
        try await expectRefusal(naming: "was 0644, and is 600 now")
        chmod("\(directory)/plain", 0o644)

        let retry = try await run("retry", id, "--yes")
        #expect(
            retry.status == 0 && host.text(of: "loads") == "load\nload\n" && host.text(of: "secret") == secret,
            "\(retry)"
        )
    }

    @Test(arguments: [["--from", "config"], ["--start-over"]])
    func `a file that is written again still counts as changed, and a later command matters only for skipped work`(
        flags: [String]
    ) async throws {
        let (host, port) = (try await ServiceHost(), try ClosedPort())
        defer { withExtendedLifetime(port) { host.stop() } }
        try await host.add("web1", role: "web", port: host.port.port, command: ["sleep", "600"])
        try await host.add("web2", role: "web", port: port.port, command: ["sleep", "600"])
        try host.configure()
        let runbook = """
            runbook: job
            targets: { one: { nodes: [web1] }, two: { nodes: [web2] } }
            steps:
              - { id: config, file: { targets: one, path: \(host.directory)/conf, content: new } }
              - { id: check, run: { targets: one, command: [test, -e, \(host.directory)/repaired], effect: reads } }
              - { id: restart, when: steps.config.outputs.changed, run: { targets: two, service: web, do: restart } }
            """
        _ = try Selfheal.write(runbook, "job.yaml", in: host.directory)
        let id = String(try await host.project.run("run", "job.yaml").output.prefix { $0 != " " })
        _ = try Selfheal.write("", "repaired", in: host.directory)
        if flags == ["--start-over"] {
            for node in ["web2", "web1"] {
                let exec = host.project.arguments(["exec", "--node", node, "--effect", "changes"]) + ["--", "true"]
                try #require(await Selfheal.run(exec).status == 0)
                let preview = try await host.project.run("retry", id, "--dry-run")
                #expect(preview.status == 0 && preview.output.contains("asks about") == (node == "web1"), "\(preview)")
            }
            let refused = try await host.project.run("retry", id, "--yes")
            #expect(refused.complaint.contains("has changed web1 since") && host.ledger.isEmpty, "\(refused)")
        }
        let retry = try await Selfheal.run(host.project.arguments(["retry", id, "--yes"] + flags))
        #expect(retry.status == 0 && host.ledger == ["restart web2"], "\(retry)")
    }
}
