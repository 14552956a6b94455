// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// `check --strict` and `verify --strict` weigh a finding by its harm, and accept the same waivers.
@Suite struct StrictPreviewTests {
    private static let restart = "{ run: { targets: node, service: web, do: restart } }"
    private static let ready = "{ run: { targets: node, command: [await-startup], effect: reads } }"
    private static let drain = "{ run: { targets: node, command: [drain], effect: changes, drains: node } }"
    private static let prune = "run: { targets: web, command: [find, /var/backups, -mtime, '+14', -delete]"
    private static let wipe = "report_to: [oncall]\nsteps:\n- \(prune), effect: wipes }"

    private static func roll(_ steps: String...) -> String {
        "report_to: [oncall]\nsteps: [{ for_each: { as: node, in: web }, steps: [\(steps.joined(separator: ", "))] }]"
    }

    private static let allAtOnce = roll(restart, ready).replacing("in: web", with: "in: web, serial: 100%")
    private static let stopAndStart = """
        report_to: [oncall]
        steps:
        - for_each: { as: node, in: web }
          steps:
          - run: { targets: node, service: web, do: stop }
          - run: { targets: node, service: web, do: start }
        """

    private static func job(_ effect: String) -> String {
        let wait = "{ wait: { targets: web, http: { port: 80 }, until: result.status == 200 }, timeout: 1m }"
        return "steps: [\(wait), { run: { targets: web, command: [work], effect: \(effect) } }]"
    }

    private static func allow(_ code: Int) -> String {
        "  # selfheal: allow RB0\(code) because it is intended"
    }

    private static func project(_ text: String) throws -> Project {
        try Project(["it.yaml": "runbook: it\ntargets: { web: { role: web } }\n\(text)\n"])
    }

    private static let cases: [(String, Bool)] = [
        (roll(restart), false), (roll(restart, ready), true), ("assume: { full_stop: [web] }\n" + roll(restart), true),
        ("triggers: [{ cron: '0 2 * * *' }]\nautonomy: automatic\nsteps:\n- \(prune), effect: changes }", true),
        (wipe, false), ("\(wipe)  # selfheal: allow RB0401 because they are old", true),
        (roll(restart, ready.replacing("await-startup", with: "sleep, '9'")), false),
        (roll(restart, ready.replacing("await-startup", with: "journalctl, -u, web")), false),
        ("assume: { left_stopped: [web] }\n" + roll(drain) + allow(410), true),
        (roll(restart) + allow(414), true), (stopAndStart, false), (stopAndStart + allow(414), true),
        (allAtOnce, false), (allAtOnce + allow(411), true), (allAtOnce + allow(414), false),
        (stopAndStart + allow(414) + "\n- { for_each: { as: node, in: web }, steps: [\(restart)] }", false),
        ("steps:\n- \(prune), effect: changes }", true), (job("changes"), true), (job("starts"), false),
        (job("starts") + allow(442), true), (allAtOnce.replacing("100%", with: "3"), false),
        ("assume: { nodes: { web: 4 } }\n" + allAtOnce.replacing("100%", with: "3"), true),
    ]

    @Test(arguments: cases)
    func `both commands give the same answer`(text: String, passes: Bool) async throws {
        let project = try Self.project(text)
        for command in ["check", "verify"] {
            let outcome = try await Selfheal.run(command, "--strict", "\(project.directory)/it.yaml")
            #expect(outcome.status == (passes ? 0 : 1), "\(outcome)")
        }
    }

    private static let twoAtOnce = [
        roll(restart, ready).replacing("in: web", with: "in: web, serial: 2"),
        roll(drain, drain.replacing("drain", with: "return")).replacing("in: web", with: "in: web, serial: 2"),
        """
        report_to: [oncall]
        steps:
        - run: { targets: web, service: web, do: restart, batch: { size: 2 } }
          verify: { tcp: { port: main }, expect: result.open }
        """,
    ]

    private static func project(_ text: String, size: Int) throws -> Project {
        let nodes = (1...size).map { "{ name: web\($0), host: 127.0.0.\($0), port: 80, roles: [web] }" }
        let project = try Self.project(text)
        let site = """
            cluster: { nodes: [\(nodes.joined(separator: ", "))] }
            ssh: { user: selfheal, identity_file: id, known_hosts: known_hosts }
            services: { web: systemctl }
            notifications: { channels: { oncall: { kind: webhook, url: "http://127.0.0.1:1" } } }
            """
        _ = try Selfheal.write(site, "selfheal.yaml", in: project.directory)
        return project
    }

    private static let threeAtOnce =
        twoAtOnce.map { $0.replacing(": 2", with: ": 3") } + [
            "parameters: { width: { type: int, default: 3 } }\n" + allAtOnce.replacing("100%", with: "parameters.width")
        ]

    @Test(arguments: threeAtOnce, [1, 3, 10])
    func `the CI steps compare a batch with the nodes of the project`(text: String, size: Int) async throws {
        let project = try Self.project(text, size: size)
        let check = try await Selfheal.run("check", "--strict", project.directory)
        let verify = try await Selfheal.run("verify", "--strict", "\(project.directory)/it.yaml")
        #expect([check, verify].allSatisfy { $0.status == (size == 3 ? 1 : 0) }, "\(check) \(verify)")
    }

    private static let unfinishedBatches = [
        roll(drain).replacing("in: web", with: "in: web, serial: 3"),
        roll(restart).replacing("in: web", with: "in: web, serial: 3"),
        "report_to: [oncall]\nsteps: [{ run: { targets: web, service: web, do: restart, batch: { size: 3 } } }]",
    ]

    @Test(arguments: unfinishedBatches)
    func `small batches fail if their nodes are not back before the next`(text: String) async throws {
        let project = try Self.project(text, size: 10)
        let verify = try await Selfheal.run("verify", "--strict", "\(project.directory)/it.yaml")
        #expect(verify.status == 1 && verify.output.contains("! all nodes of a role"), "\(verify)")
        #expect(!verify.output.contains("set 'batch'"), "\(verify)")
    }

    @Test func `a ramp may be wider than its share of the model`() async throws {
        let project = try Self.project(Self.twoAtOnce[2].replacing("size: 2", with: "ramp: [1, 3], size: 50%"), size: 8)
        let verify = try await Selfheal.run("verify", "--strict", "\(project.directory)/it.yaml")
        #expect(verify.status == 0, "\(verify)")
    }

    @Test(arguments: twoAtOnce, [2, 3])
    func `both commands compare a batch with the configured nodes`(text: String, size: Int) async throws {
        let project = try Self.project(text, size: size)
        let (runbook, configuration) = ("\(project.directory)/it.yaml", "\(project.directory)/selfheal.yaml")
        let check = try await Selfheal.run("check", "--strict", project.directory)
        let verify = try await Selfheal.run("verify", "--strict", runbook, "--config", configuration)
        #expect([check, verify].allSatisfy { $0.status == (size == 2 ? 1 : 0) }, "\(check) \(verify)")
    }

    @Test(arguments: [false, true])
    func `a comment in a called runbook applies to its steps`(isAllowed: Bool) async throws {
        let roll = Self.roll(Self.restart) + (isAllowed ? Self.allow(414) : "")
        let project = try Project([
            "roll.yaml": "runbook: roll\ntargets: { web: { role: web } }\n\(roll)",
            "it.yaml": "runbook: it\nreport_to: [oncall]\nsteps: [{ call: { runbook: roll } }]",
        ])
        let outcome = try await Selfheal.run("verify", "--strict", "\(project.directory)/it.yaml")
        #expect(outcome.status == (isAllowed ? 0 : 1), "\(outcome)")
    }

    @Test func `a roll that drains every server fails only a strict verification, and is reported first`() async throws
    {
        let project = try Self.project(Self.roll(Self.drain, Self.restart, Self.ready))
        let plain = try await Selfheal.run("verify", "\(project.directory)/it.yaml")
        #expect(plain.status == 0 && plain.output.contains("it.yaml.\n! all nodes of a role"), "\(plain)")
        #expect(!plain.output.contains("never breaks a quorum"), "\(plain)")
        #expect(try await Selfheal.run("verify", "--strict", "\(project.directory)/it.yaml").status == 1)
    }
}
