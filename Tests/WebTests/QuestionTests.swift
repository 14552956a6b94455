// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Answers manual steps and failed steps of a real daemon, and checks what its commands wrote.
@Suite(.timeLimit(.minutes(10))) struct QuestionTests {
    private static let runbook = """
        runbook: clean
        parameters: { dir: { type: string } }
        steps:
          - id: swap
            confirm: { message: Swap the disk., inputs: { slot: { type: int } } }
          - id: drain
            run: { local: true, directory: "${{ parameters.dir }}", script: echo drain >> ledger, effect: changes }
            cleanup:
              run: { local: true, directory: "${{ parameters.dir }}", script: echo undrain >> ledger, effect: changes }
          - id: add
            run:
              local: true
              directory: "${{ parameters.dir }}"
              script: echo "add $SLOT" >> ledger; test -e repaired
              env: { SLOT: "${{ steps.swap.inputs.slot }}" }
              effect: changes
            if_failed: { ask: anyone }
        """

    /// Starts the runbook as oli, who has no permission to approve.
    private static func start(on site: Site) async throws -> (run: String, token: String) {
        let token = try await site.token(for: "oli")
        let body: JSON = ["parameters": ["dir": .string(site.project.directory)]]
        let run = try #require(try await site.call("/runbooks/clean/start", body, as: token).json["run"]?.stringValue)
        _ = try await self.gate("swap", of: run, on: site, as: token)
        return (run, token)
    }

    private static func gate(_ step: String, of run: String, on site: Site, as token: String) async throws -> JSON {
        let events = try await site.events(as: token)
        defer { events.signal(SIGKILL) }
        for seen in 1... {
            if let gate = try await site.call("/runs/\(run)", as: token).json["gates"]?[0],
                gate["step"]?.stringValue == step
            {
                return gate
            }
            try await events.writes(run, times: seen)
        }
        return .null
    }

    private static func ledger(of site: Site) throws -> String {
        try String(contentsOfFile: "\(site.project.directory)/ledger", encoding: .utf8)
    }

    @Test func `the requester confirms and retries remotely, across a crash of the daemon`() async throws {
        let people = Site.people.replacing("[viewer] }", with: "[viewer] }\n  - { name: sam, roles: [starter] }")
        let site = try Site("\(people)\n\(Site.permissions)", files: ["clean.yaml": Self.runbook])
        var daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, oli) = try await Self.start(on: site)
        let (lin, sam) = (try await site.token(for: "lin"), try await site.token(for: "sam"))
        let approval = try await site.remote("approve", run, as: lin)
        #expect(approval.status == 1 && "\(approval)".contains("selfheal confirm \(run) swap"))
        let other = try await site.remote("confirm", run, "--input", "slot=3", as: sam)
        #expect("\(other)".contains("lacks the permission"))
        #expect(try await site.remote("confirm", run, as: oli).status == 1)
        #expect(
            try await site.remote("confirm", run, "--input", "slot=3", as: oli).output == "'swap': confirmed by oli\n"
        )

        let gate = try await Self.gate("add", of: run, on: site, as: oli)
        #expect(gate["kind"] == "failure" && gate["answers"] == ["retry", "skip", "abort"])
        let granted: JSON = ["answer": "granted", "digest": gate["digest"] ?? ""]
        #expect(try await site.call("/runs/\(run)/answer", granted, as: oli).status == 400)
        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        _ = try Selfheal.write("", "repaired", in: site.project.directory)
        daemon = try await site.serve()
        #expect(try await site.call("/runs/\(run)", as: oli).json["summary"]?["state"] == "waiting_for_answer")
        #expect(try await site.remote("answer", run, "retry", as: oli).output == "'add': oli chose to retry\n")
        try await daemon.writes("ended as succeeded")
        #expect(try Self.ledger(of: site) == "drain\nadd 3\nadd 3\nundrain\n")
        let audit = try await site.project.run("audit", "export").output
        #expect(audit.ranges(of: "question.answered").count == 2 && !audit.contains("approval."))
    }

    @Test func `the console has a button for each answer, and none that approves`() async throws {
        let site = try Site(files: ["clean.yaml": Self.runbook])
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, token) = try await Self.start(on: site)
        let oli = try await site.signIn("oli")
        for (step, labels, answer) in [
            ("swap", ["Done", "Cannot do it"], "done"), ("add", ["Retry", "Skip", "Abort"], "abort"),
        ] {
            _ = try await Self.gate(step, of: run, on: site, as: token)
            let page = try await site.page("/runs/\(run)/approval", as: oli)
            #expect(labels.allSatisfy { page.html.contains(">\($0)</button>") } && !page.html.contains("Approv"))
            let form = ["step": step, "digest": page.field("digest"), "decision": answer, "value.slot": "4"]
            let approval = form.merging(["decision": "granted"]) { $1 }
            #expect(try await site.page("/runs/\(run)/answer", approval, as: oli).status == 403)
            #expect(try await site.page("/runs/\(run)/answer", form, as: oli).status == 303)
        }
        try await daemon.writes("ended as failed")
        #expect(try Self.ledger(of: site) == "drain\nadd 4\nundrain\n")
    }

    @Test func `a single operator without a list of people answers from another terminal`() async throws {
        let site = try Site("", files: ["clean.yaml": Self.runbook])
        let running = try Running(
            site.project.arguments(["run", "clean.yaml", "--param", "dir=\(site.project.directory)"])
        )
        defer { running.signal(SIGKILL) }
        try await running.says("selfheal confirm")
        let run = try #require(running.complaint.firstMatch(of: /selfheal confirm (\S+)/).map { String($0.1) })
        #expect(try await site.project.run("confirm", run, "--input", "slot=5").status == 0)
        try await running.says("To skip")
        #expect(try await site.project.run("answer", run, "skip").status == 0)
        #expect(try await running.end().status == 0)
        #expect(try Self.ledger(of: site) == "drain\nadd 5\nundrain\n")
    }
}
