// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import SecretMasking
import Testing

/// Crashes the engine at every record of runs with branches, calls, undos and requests.
@Suite struct RegionCrashTests {
    private static let head = """
        runbook: outer
        title: Steps inside steps
        severity: warning
        owner: us
        targets:
          nodes: { role: node }
        steps:

        """

    static let callee = """
        runbook: inner
        title: Called
        severity: warning
        owner: us
        parameters: { node: { type: string } }
        targets:
          all_nodes: { role: node }
        steps:
          - id: stop_it
            run: { targets: "all_nodes.filter(n, n.name == parameters.node)", service: app, do: stop }
            timeout: 1m
            undo: { run: { service: app, do: start }, timeout: 1m }
        finally:
          - id: looked
            probe: { targets: all_nodes, tcp: { port: app } }
        """

    /// A runbook with branches, a call in one of them, a request, and then a failure that undoes everything.
    static let everything =
        Self.head + """
              - id: both
                parallel:
                  branches:
                    one:
                      - id: call_one
                        call: { runbook: inner, with: { node: "'n1'" } }
                    two:
                      - id: restart_two
                        run: { targets: "nodes.filter(n, n.name == 'n2')", service: app, do: restart }
                        timeout: 1m
                        undo: { run: { command: [mend, "${{ undone[0].name }}"], effect: changes }, timeout: 1m }
                      - id: rest
                        pause: 5s
              - id: ask
                request:
                  method: POST
                  url: "http://control/rebalance"
                  effect: moves_data
                  idempotency_key: true
                undo: { request: { method: POST, url: "http://control/stop", effect: changes, idempotency_key: true } }
              - id: fail
                run: { local: true, command: [fail], effect: changes }
                timeout: 1m
            on_failure:
              undo: true
              steps:
                - id: tell
                  notify: { channels: [oncall], severity: critical, message: "${{ run.reason }}" }

            """

    private func fresh() -> FakeHosts {
        let hosts = FakeHosts()
        hosts.end("fail", with: [.exited(status: 1)])
        return hosts
    }

    // No crash causes an action, undo or request to be repeated or lost. The test crashes the engine at each record in
    // three ways, resumes, and compares the ledgers with an undisturbed run.
    @Test(arguments: CrashTests.Kind.allCases)
    func `every action runs once wherever the engine crashes`(kind: CrashTests.Kind) async throws {
        var binding = try PlanFixture.binding(Self.silenced, calling: ["inner.yaml": Self.callee])
        binding.requesterMayApprove = true
        let service = FakeService()
        let whole = EngineIncarnation(binding, hosts: self.fresh(), service: service)
        let outcome = try await whole.run()
        let deeds = whole.hosts.ledger.map(\.description).sorted()
        #expect(outcome == .failed)
        #expect(service.ledger == ["POST http://control/rebalance", "POST http://control/stop"])
        #expect(deeds.filter { $0.hasPrefix("undo/") }.count == 2, "\(deeds)")
        for record in 1...whole.journal.events.count {
            let service = FakeService()
            let first = EngineIncarnation(binding, hosts: self.fresh(), service: service, fault: kind.fault(record))
            do {
                // Branches share their probes if their timing allows it, so this run may end before that record.
                let ended = try await first.run()
                #expect(ended == outcome && first.journal.events.count < record, "\(kind) at record \(record)")
                #expect(first.hosts.ledger.map(\.description).sorted() == deeds)
                continue
            } catch {
                #expect(error is MemoryJournal.Failure)
            }
            let second = EngineIncarnation(binding, hosts: first.hosts, service: service, history: first.journal.events)
            #expect(try await second.run() == outcome, "\(kind) at record \(record)")
            #expect(first.hosts.ledger.map(\.description).sorted() == deeds, "\(kind) at record \(record)")
            #expect(service.ledger.count == 2, "\(kind) at record \(record): \(service.ledger)")
        }
    }

    /// The same runbook without the data-endangering effect, which would require a gate.
    private static let silenced = Self.everything.replacing("effect: moves_data", with: "effect: changes")

    // A request that may have been sent is never resent automatically.
    @Test func `a request without a key is in doubt after a crash, and waits for an operator`() async throws {
        let text =
            Self.head + """
                  - id: ask
                    request: { method: POST, url: "http://control/rebalance", effect: changes }

                """
        let binding = try PlanFixture.binding(text)
        let service = FakeService()
        let first = EngineIncarnation(binding, service: service, fault: .refuse(record: 3))
        _ = try? await first.run()
        #expect(service.ledger.count == 1)
        let second = EngineIncarnation(binding, hosts: first.hosts, service: service, history: first.journal.events)
        let running = Task { try await second.run() }
        await second.witness.wait { if case .note(.inDoubt) = $0 { true } else { false } }
        let settlement = Settlement(target: nil, happened: true, by: "lin", because: "the API says so")
        #expect(await second.submit { .settled("ask", settlement, at: $0) })
        #expect(try await running.value == .succeeded)
        #expect(service.ledger.count == 1)
    }

    // MARK: Secrets

    static let withSecrets =
        Self.head.replacing("targets:", with: "parameters: { token: { type: secret } }\ntargets:") + """
              - id: send
                request:
                  method: POST
                  url: "http://control/login"
                  effect: changes
                  headers: { Authorization: "Bearer ${{ parameters.token }}" }
                  body: "token=${{ parameters.token }}"
              - id: use
                run:
                  targets: nodes
                  effect: changes
                  script: echo "$TOKEN"
                  env: { TOKEN: "${{ parameters.token }}" }
                timeout: 1m

            """

    // A secret reaches its recipient and is never persisted.
    @Test func `a secret is sent, but appears in no record, effect or binding`() async throws {
        let secret = "open-sesame-4711"
        let binding = try PlanFixture.binding(Self.withSecrets, secrets: ["token": .environment("TOKEN")])
        let service = FakeService()
        service.end("POST http://control/login", with: [.inDoubt(reason: "it said \(secret)")])
        let life = EngineIncarnation(binding, service: service, secrets: RunSecrets(["token": Secret(secret)]))
        let running = Task { try await life.run() }
        await life.witness.wait { if case .note(.inDoubt) = $0 { true } else { false } }
        let settlement = Settlement(target: nil, happened: true, by: "lin", because: "I looked")
        #expect(await life.submit { .settled("send", settlement, at: $0) })
        #expect(try await running.value == .succeeded)
        #expect(service.bodies == ["token=\(secret)"])
        let records = life.journal.events.map { String(decoding: $0.record.body, as: UTF8.self) }
        #expect(!records.contains { $0.contains(secret) })
        #expect(records.contains { $0.contains("it said <secret>") })
        #expect(!life.witness.effects.contains { "\($0)".contains(secret) })
        #expect(!(try JSONEncoding.encode(binding).text).contains(secret))
    }

    // A server's response is masked like a command's output.
    @Test func `a secret in a probe response appears in no record`() async throws {
        let secret = "open-sesame-4711"
        let inspect = "  - id: look\n    probe: { targets: nodes, tcp: { port: app } }\n"
        let binding = try PlanFixture.binding(Self.withSecrets + inspect, secrets: ["token": .environment("TOKEN")])
        let life = EngineIncarnation(binding, secrets: RunSecrets(["token": Secret(secret)]))
        life.hosts.complain("you sent \(secret)")
        #expect(try await life.run() == .succeeded)
        let records = life.journal.events.map { String(decoding: $0.record.body, as: UTF8.self) }
        #expect(records.contains { $0.contains("you sent <secret>") })
        #expect(!records.contains { $0.contains(secret) })
        #expect(!life.witness.effects.contains { "\($0)".contains(secret) })
    }

    @Test func `an action whose secret is missing is not sent`() async throws {
        let binding = try PlanFixture.binding(Self.withSecrets, secrets: ["token": .environment("TOKEN")])
        let service = FakeService()
        let life = EngineIncarnation(binding, service: service)
        #expect(try await life.run() == .failed)
        #expect(service.sendings.isEmpty)
        #expect(life.witness.notes.contains { "\($0)".contains("is not available to this engine") })
    }
}
