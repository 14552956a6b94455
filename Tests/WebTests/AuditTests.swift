// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct AuditTests {
    private static let secret = "correct-horse-battery"
    private static let runbook = """
        runbook: keyed
        parameters: { token: { type: secret } }
        steps:
          - id: first
            run: { local: true, command: [printenv, TOKEN], env: { TOKEN: "${{ parameters.token }}" }, effect: changes }
          - id: second
            run: { local: true, command: [echo, two], effect: changes }
        """

    private static func sections(audit: String) -> String {
        """
        \(Site.people)
        notifications: { channels: { vault: { kind: file, path: vault.jsonl } } }
        security:
          rbac: { permissions: { sre: ["*:*"], starter: ["start:*", "read:*"], viewer: ["read:greet"] } }
          audit: \(audit)
        """
    }

    private static func export(of site: Site) async throws -> (text: String, records: [JSON]) {
        let exported = try await site.project.run("audit", "export")
        try #require(exported.status == 0, "\(exported)")
        return (
            exported.output,
            try exported.output.split(separator: "\n").compactMap { try JSON(parsing: String($0))["record"] }
        )
    }

    @Test func `an outsider can verify who approved which command, and finds no secret`() async throws {
        let audit =
            "{ log_all_access: true, log_failed_attempts: true, retention_days: 365, encryption_at_rest: true, channels: [vault], checkpoint_interval: 1s }"
        let site = try Site(Self.sections(audit: audit), files: ["keyed.yaml": Self.runbook, "token": Self.secret])
        let directory = site.project.directory
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (lin, max, vic) = (
            try await site.token(for: "lin"), try await site.token(for: "max"), try await site.token(for: "vic")
        )
        let (run, digest) = try await site.runAtGate()
        for (token, status) in [(vic, 403), (lin, 200), (max, 200)] {
            #expect(
                try await site.call("/runs/\(run)/approve", ["digest": .string(digest)], as: token).status == status
            )
        }
        try await daemon.writes("succeeded")
        #expect(try await site.project.run("run", "keyed.yaml", "--param-file", "token=\(directory)/token").status == 0)
        let waiting = try await site.runAtGate().run
        #expect(try await site.project.run("cancel", waiting).status == 0)
        #expect(try await site.call("/freeze", ["reason": "Change Window"], as: lin).status == 200)
        #expect(try await site.project.run("unfreeze").status == 0)
        #expect(try await site.project.run("unfreeze").status == 1)
        try site.configure(Self.sections(audit: audit) + "\n# changed")
        daemon.signal(SIGHUP)
        try await daemon.writes("was reloaded")

        let found = try await site.call("/audit?text=change%20window&kind=freeze&limit=1", as: lin).json
        #expect(found["records"]?.arrayValue?.map { $0["kind"] } == ["freeze.lifted"])
        let rest = try await site.call("/audit?kind=freeze&actor=lin&before=\(try #require(found["next"]))", as: lin)
            .json
        #expect(rest["records"]?.arrayValue?.map { $0["kind"] } == ["freeze.set"] && rest["next"] == nil)
        #expect(try await site.call("/audit?limit=0", as: lin).status == 400)

        daemon.signal(SIGTERM)
        _ = try await daemon.end()
        let (text, records) = try await Self.export(of: site)
        let story = records.filter { $0["run"]?.stringValue == run && $0["kind"] != "access.granted" }
        #expect(
            story.map { "\($0["kind"]?.stringValue ?? "") \($0["actor"]?.stringValue ?? "")" } == [
                "run.created oli", "approval.requested selfheal", "access.refused vic", "approval.vote lin",
                "approval.vote max",
                "command.began selfheal", "command.ended selfheal", "run.ended selfheal",
            ]
        )
        #expect(story.compactMap { $0["details"]?["command"] } == [#"["echo","cleaning","light"]"#])
        let kinds = Set(records.compactMap { $0["kind"]?.stringValue })
        #expect(
            kinds.isSuperset(of: [
                "credential.issued", "run.cancelled", "configuration.loaded", "configuration.reloaded",
                "access.granted",
            ])
        )
        #expect(records.contains { $0["kind"] == "access.refused" && $0["details"]?["operation"] == "unfreeze" })
        #expect(text.contains("printenv") && ![Self.secret, lin, max, vic].contains { text.contains($0) })
        #expect(
            try Data(contentsOf: URL(filePath: "\(directory)/.selfheal/selfheal.db")).range(
                of: Data("approval.vote".utf8)
            ) == nil
        )

        let key = try await site.project.run("audit", "key").output.trimmingCharacters(in: .newlines)
        let file = try Selfheal.write(text, "export", in: directory)
        let words = [file, "--key", key, "--checkpoints", "\(directory)/vault.jsonl"]
        let verified = try await Selfheal.run(["audit", "verify"] + words)
        #expect(verified.status == 0, "\(verified)")
        let script = try await Running(
            ["\(Selfheal.repository)/scripts/verify-audit"] + words,
            program: "/usr/bin/python3"
        ).end()
        #expect(script.output == verified.output, "\(script)")
        _ = try Selfheal.write(text.replacing("\"actor\":\"max\"", with: "\"actor\":\"vic\""), "export", in: directory)
        let forged = try await Selfheal.run(["audit", "verify"] + words)
        let first = try #require(records.firstIndex { $0["actor"] == "max" })
        #expect(forged.status == 1 && forged.output.contains("record \(first + 1):"), "\(forged)")
        let proof = try Selfheal.write(
            await site.project.run("audit", "prove", "\(first + 1)").output,
            "proof",
            in: directory
        )
        #expect(try await Selfheal.run("audit", "verify", proof, "--key", key).output.contains("\"actor\":\"max\""))
    }

    @Test func `unauthenticated requests become one summary, and reads can be left out`() async throws {
        let site = try Site(Self.sections(audit: "{ log_all_access: false }"))
        let token = try await site.token(for: "vic")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        for number in 0..<100 {
            #expect(try await site.call("/runs/guess-\(number)", as: "shl_wrong").status == 401)
        }
        #expect(try await site.call("/me", as: token).status == 200)
        #expect(try await site.call("/audit", as: token).status == 403)
        daemon.signal(SIGTERM)
        _ = try await daemon.end()
        let accesses = try await Self.export(of: site).records.filter {
            $0["kind"]?.stringValue?.hasPrefix("access.") == true
        }
        #expect(accesses.map { $0["kind"] } == ["access.refused", "access.anonymous"])
        #expect(accesses.last?["details"]?["requests"] == "GET /api/v1/runs/{run} 401: 100")
    }

    @Test(arguments: [("{ enabled: false, file: /var/log/audit }", 0), ("{ log_failed_attempts: false }", 2)])
    func `recording can be turned off`(audit: String, records: Int) async throws {
        let site = try Site(Self.sections(audit: audit))
        #expect(try await site.project.run("unfreeze").status == 1)
        #expect(try await site.project.run("freeze", "--reason", "test").status == 0)
        #expect(try await Self.export(of: site).records.count == records)
    }

    @Test(arguments: 1...5)
    func `after a crash the audit log has exactly the commands of the journal`(record: Int) async throws {
        let site = try Site(files: ["keyed.yaml": Self.runbook, "token": Self.secret])
        try site.configure("")
        let words = site.project.arguments([
            "run", "keyed.yaml", "--param-file", "token=\(site.project.directory)/token",
        ])
        let crashed = try await Selfheal.run(words, environment: ["SELFHEAL_CRASH_AFTER_RECORD": "\(record)"])
        #expect(crashed.status != 0)
        // The journal is: started, began, ended, began, ended. Each 'began' shares the flush of the record before it.
        let all = ["run.created", "command.began", "command.ended", "command.began", "command.ended", "run.ended"]
        let kinds = try await Self.export(of: site).records.compactMap { $0["kind"]?.stringValue }
        #expect(kinds == Array(all.prefix((record + 1) / 2 * 2)))
        _ = try await site.project.run("resume")
        // A command that had begun was never sent, and so gets a second attempt.
        let retry = record < 5 ? ["command.began", "command.ended"] : []
        let expected: [String] = Array(all.dropLast()) + retry + ["run.ended"]
        let resumed = try await Self.export(of: site).records.compactMap { $0["kind"]?.stringValue }
        #expect(resumed == expected)
    }

    @Test func `repeated reads are counted until the daemon stops, and changes and refusals are not`() async throws {
        let site = try Site(Self.sections(audit: "{}"))
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (lin, vic) = (try await site.signIn("lin"), try await site.token(for: "vic"))
        for _ in 0..<3 {
            #expect(try await site.page("/", as: lin).status == 200)
            #expect(try await site.call("/me", as: vic).status == 200)
            #expect(try await site.call("/audit", as: vic).status == 403)
            #expect(try await site.project.run("why").status == 0)
            #expect(try await site.project.run("debug", "--reset").status == 0)
        }
        daemon.signal(SIGTERM)
        _ = try await daemon.end()
        let details = try await Self.export(of: site).records.compactMap { $0["details"] }
        func counts(_ operation: JSON) -> [String] {
            details.filter { $0["operation"] == operation }.map { $0["count"]?.stringValue ?? "-" }
        }
        #expect(["GET /", "GET /api/v1/me", "why"].map(counts) == [["-", "2"], ["-", "2"], ["-", "2"]])
        #expect(["GET /api/v1/audit", "debug change"].map(counts) == [["-", "-", "-"], ["-", "-", "-"]])
    }
}
