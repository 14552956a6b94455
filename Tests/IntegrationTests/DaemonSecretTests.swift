// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct DaemonSecretTests {
    @Test func `a shell without the daemon's variables runs, previews and diagnoses`() async throws {
        let host = try await ServiceHost()
        defer { host.stop() }
        try await host.add("web1", role: "web", port: 1, command: ["true"])
        try host.configure(
            """
            settings: { api_token: "${SHOP_TOKEN}" }
            defaults: { job: { days: "${SHOP_DAYS}" } }
            watch: { manual: [job.yaml] }
            """
        )
        let job = """
            runbook: job
            parameters: { days: { type: int, default: 1 } }
            settings: { api_token: { type: string, default: none } }
            targets: { web: { role: web } }
            steps:
              - run:
                  targets: web
                  script: echo "$TOKEN $DAYS" >>\(host.directory)/ledger
                  env: { TOKEN: "${{ settings.api_token }}", DAYS: "${{ parameters.days }}" }
                  effect: changes
            """
        _ = try Selfheal.write(job, "job.yaml", in: host.directory)
        #expect(try await host.project.run("run", "job").complaint.contains("RB0501"))
        let daemon = try Running(
            host.project.arguments(["serve"]),
            environment: ["SHOP_TOKEN": "open-sesame", "SHOP_DAYS": "14"]
        )
        defer { daemon.signal(SIGKILL) }
        try await daemon.says("monitoring 1 node")
        try await waitUntil("the daemon to answer") { try await host.project.run("why").status == 0 }

        let preview = try await host.project.run("run", "job", "--dry-run")
        #expect(
            preview.output.contains("DAYS=14") && !"\(preview)".contains("sesame") && host.ledger.isEmpty,
            "\(preview)"
        )
        let run = try await host.project.run("run", "job")
        let words = host.project.arguments(["exec", "--node", "web1", "--effect", "changes"])
        let exec = try await Running(words + ["--", "sh", "-c", "echo exec >>\(host.directory)/ledger"]).end()
        #expect(host.ledger == ["open-sesame 14", "exec"], "\(run) \(exec)")
        _ = try Selfheal.write("defaults: { job: { days: 2 } }", "selfheal.staging.yaml", in: host.directory)
        let staging = try await host.project.run("run", "job", "--environment", "staging")
        #expect(staging.complaint.contains("not started with this environment") && host.ledger.count == 2, "\(staging)")
        #expect(try await host.project.run("freeze", "--reason", "audit").status == 0)
        let frozen = try await Running(host.project.arguments(["run", "job"])).cancelledWhenFrozen()
        let cancelled = frozen.output.prefix { $0 != " " }
        #expect(try await host.project.run("unfreeze").status == 0)
        let retry = try await host.project.run("retry", String(cancelled), "--yes")
        #expect(host.ledger == ["open-sesame 14", "exec", "open-sesame 14"], "\(retry)")
        for words in [["diagnose", "web1"], ["status"], ["library", "list", "--project"]] {
            let read = try await Running(host.project.arguments(words)).end()
            #expect(!read.output.isEmpty && !read.complaint.contains("RB0501"), "\(read)")
        }
    }
}
