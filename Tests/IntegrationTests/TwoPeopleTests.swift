// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// A team of two runs a runbook whose gate needs two approvals.
@Suite struct TwoPeopleTests {
    private static func project() throws -> Project {
        let gate = "approve: { message: Go, from: [role:sre], needed: 2, timeout: 1h, on_timeout: refused }"
        let configuration = """
            cluster: { nodes: [{ name: n1, host: 127.0.0.1 }] }
            people: [{ name: ada, unix_user: \(NSUserName()), roles: [sre] }, { name: lin, roles: [sre] }]
            watch: { manual: [maybe.yaml, always.yaml] }
            """
        let maybe = """
            runbook: maybe
            steps:
              - { id: look, run: { local: true, command: [echo, lost], effect: reads }, timeout: 1m }
              - { id: ask, when: steps.look.succeeded, \(gate) }
            """
        let always = "runbook: always\nsteps: [{ id: ask, \(gate) }]"
        return try Project(["selfheal.yaml": configuration, "maybe.yaml": maybe, "always.yaml": always])
    }

    @Test func `a run starts with a warning, and stops at the gate`() async throws {
        let run = try await Self.project().run("run", "maybe.yaml")
        #expect(run.complaint.contains("warning[RB0530]") && run.status == 1, "\(run)")
        #expect("\(run)".contains("refused: the step needs 2 approvals"), "\(run)")
    }

    @Test func `a certain gate refuses a run, but not a dry run`() async throws {
        let project = try Self.project()
        let run = try await project.run("run", "always.yaml")
        #expect(run.complaint.contains("error[RB0530]") && run.status == 2, "\(run)")
        let dryRun = try await project.run("run", "always.yaml", "--dry-run", "--expressions")
        #expect(dryRun.output.contains("a real run cannot pass this step") && dryRun.status == 0, "\(dryRun)")
    }

    @Test func `doctor counts the approvers without the requester`() async throws {
        let doctor = try await Self.project().run("doctor", "--format", "json", "--timeout", "1s")
        #expect(doctor.output.contains("a step of always, maybe needs 2 approvals from role:sre"), "\(doctor)")
    }
}
