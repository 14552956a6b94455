// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import RunCore
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO
import Testing

/// Tests the authorization of operator requests, and their responses.
@Suite struct OperatorServiceTests {
    private let clock = ManualClock(SystemWallClock().now)

    private func atGate(startedAgo age: Milliseconds = .zero) throws -> RunInMemory {
        let start = Instant(milliseconds: self.clock.now.milliseconds - age.count)
        return try RunInMemory(Fixture.gate, startedAt: start, clock: self.clock)
    }

    private func vote(
        _ step: String? = "allow",
        _ decision: OperatorRequest.VoteDecision = .granted,
        as other: String? = nil,
        digest: String? = nil
    ) -> OperatorRequest {
        .vote(run: "run-1", step: step, decision: decision, digest: digest, comment: "", speakingFor: other)
    }

    private func perform(
        _ request: OperatorRequest,
        as user: String?,
        on run: RunInMemory,
        speakingForOthers: Bool = false
    ) async throws -> Result<ControlResult, ControlFailure> {
        let configuration = Fixture(speakingForOthers: speakingForOthers).configuration
        do {
            let service = OperatorService(configuration: configuration) { _, _, _, _ in
                false
            } withdrawn: { _ in
                [:]
            }
            return .success(try await service.perform(request, as: configuration.principal(unixUser: user), on: run))
        } catch let failure as ControlFailure {
            return .failure(failure)
        }
    }

    private func approved(by person: PersonName, _ count: Int) -> Result<ControlResult, ControlFailure> {
        .success(.approved(by: person, gate: "allow", approvals: count, needed: 2))
    }

    @Test func `the answer names a gate by its title`() async throws {
        let titled = Fixture.gate.replacing("- id: allow", with: "- id: allow\n    title: Restart now?")
        let run = try RunInMemory(titled, startedAt: self.clock.now, clock: self.clock)
        let answer = try await self.perform(self.vote(), as: "ada-user", on: run).get()
        #expect(answer.text == "ada approved 'Restart now?': 1 of 2")
    }

    @Test func `two approvers open the gate, and each has one vote`() async throws {
        let run = try self.atGate()
        #expect(try await self.perform(self.vote(), as: "ada-user", on: run) == self.approved(by: "ada", 1))
        let again = try await self.perform(self.vote(), as: "ada-user", on: run)
        #expect(again.failure?.text.contains("already voted") == true)
        #expect(try await self.perform(self.vote(), as: "lin-user", on: run) == self.approved(by: "lin", 2))
        #expect(try await self.perform(self.vote(), as: "you", on: run).failure != nil)
    }

    @Test func `a vote may leave out the only open step, and quote a prefix of the digest`() async throws {
        let run = try self.atGate()
        let gate = try #require(try await run.machine().openGates.first?.gate)
        let question = OperatorRequest.question(run: "run-1", step: nil)
        let message = gate.briefing(request: RequestSummary(of: try await run.machine().binding).text)
        #expect(message.hasPrefix("May we?\nRequested by "))
        #expect(
            try await self.perform(question, as: "ada-user", on: run)
                == .success(.question(run: run.id, gate: "allow", message: message, digest: gate.digest))
        )
        #expect(try await self.perform(question, as: "mallory", on: run).failure?.kind == .forbidden)
        for wrong in ["", String(gate.shortDigest.dropLast()), "0123456789ab", "sha256:other"] {
            #expect(
                try await self.perform(self.vote(nil, digest: wrong), as: "ada-user", on: run).failure?.kind
                    == .conflict
            )
        }
        #expect(
            try await self.perform(self.vote(nil, digest: gate.shortDigest), as: "ada-user", on: run)
                == self.approved(by: "ada", 1)
        )
        #expect(try await self.perform(self.vote(nil), as: "lin-user", on: run) == self.approved(by: "lin", 2))
    }

    @Test func `one denial closes the gate`() async throws {
        let run = try self.atGate()
        #expect(
            try await self.perform(self.vote("allow", .denied), as: "ada-user", on: run)
                == .success(.denied(by: "ada", gate: "allow"))
        )
        #expect(try await run.machine().openGates.isEmpty)
    }

    @Test func `an approval after the deadline is refused`() async throws {
        let run = try self.atGate(startedAgo: .minutes(16))
        #expect(
            try await self.perform(self.vote(), as: "ada-user", on: run).failure?.text.hasPrefix("too late") == true
        )
        #expect(try await run.machine().outcome == .failed)
    }

    @Test func `unlisted users, ineligible people and proxies are refused`() async throws {
        let run = try self.atGate()
        let unlisted = try await self.perform(self.vote(), as: "mallory", on: run).failure
        #expect(unlisted?.kind == .forbidden && unlisted?.text.contains("unix_user: mallory") == true)
        #expect(try await self.perform(self.vote(), as: nil, on: run).failure?.kind == .forbidden)
        #expect(
            try await self.perform(self.vote(), as: "guest-user", on: run).failure?.text.contains("not an eligible")
                == true
        )
        #expect(try await self.perform(self.vote(as: "lin"), as: "ada-user", on: run).failure?.kind == .forbidden)
        #expect(
            try await self.perform(self.vote("act"), as: "ada-user", on: run).failure?.text.contains("'allow'") == true
        )
        #expect(try await run.machine().openGates.first?.grantedBy == [])
        #expect(
            try await self.perform(.cancel(run: "run-1", because: ""), as: "mallory", on: run).failure?.kind
                == .forbidden
        )
        #expect(try await run.machine().outcome == nil)
    }

    @Test func `in the lab a user may vote for another person, who must exist`() async throws {
        let run = try self.atGate()
        #expect(
            try await self.perform(self.vote(as: "lin"), as: "ada-user", on: run, speakingForOthers: true)
                == self.approved(by: "lin", 1)
        )
        #expect(
            try await self.perform(self.vote(as: "bo"), as: "ada-user", on: run, speakingForOthers: true).failure?.kind
                == .notFound
        )
    }

    @Test func `a run can be cancelled once`() async throws {
        let run = try self.atGate()
        let cancel = OperatorRequest.cancel(run: "run-1", because: "enough")
        #expect(try await self.perform(cancel, as: "ada-user", on: run) == .success(.cancelling(run.id, commands: [])))
        #expect(try await self.perform(cancel, as: "ada-user", on: run).failure?.kind == .conflict)
    }

    @Test func `only a command in doubt can be settled`() async throws {
        let settle = OperatorRequest.settle(run: "run-1", step: "act", target: nil, happened: true, because: "I looked")
        #expect(try await self.perform(settle, as: "ada-user", on: try self.atGate()).failure?.kind == .conflict)
    }

    @Test func `only root and the engine's user are privileged`() {
        let configuration = Fixture().configuration
        #expect(configuration.localPrincipal.isPrivileged && configuration.localPrincipal.isEngineUser)
        #expect(configuration.principal(unixUser: "root", uid: 0).isPrivileged)
        let ada = configuration.principal(unixUser: "ada-user", uid: 54_321)
        #expect(ada.name == "ada" && ada.isListed && !ada.isPrivileged && !ada.isEngineUser)
    }
}

extension Result {
    fileprivate var failure: Failure? {
        if case .failure(let failure) = self { failure } else { nil }
    }
}
