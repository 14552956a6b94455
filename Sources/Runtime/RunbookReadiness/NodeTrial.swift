// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import RunActions
import RunPlan
import RunPorts
import RunVocabulary

/// Tries the needs of one node in order, with probes only.
///
/// A need that depends on a failed one is not tried, so each cause is reported once.
struct NodeTrial {
    /// The time limit for one probe.
    static let probeTimeout = Milliseconds.seconds(20)

    let node: Node
    let inventory: Inventory
    let probes: any ProbeRunner
    let clock: any WallClock
    let deadline: Instant
    /// Whether the login works, once that is known.
    var isReachable: Bool?
    /// The broker's answer to the query `version`, once it was asked.
    var version: [String: Fact]?
    /// Whether the node's container runs, once that was asked.
    var isContainerRunning: Bool?
    var verdicts: [Need: Verdict] = [:]

    mutating func run(_ needs: [Need]) async {
        for need in needs.sorted(by: { $0.kind < $1.kind }) {
            if let obstacle = await self.obstacle(to: need) {
                self.verdicts[need] = .untried(obstacle)
                continue
            }
            var verdict = await self.attempt(need)
            if self.isLate, verdict != .passed {
                verdict = .untried(Self.lateReason)
            } else if need.followsChange, case .flawed(var flaw) = verdict, flaw.grade == .wrong {
                flaw.grade = .unknown
                flaw.summary += ", unless an earlier step changes that"
                verdict = .flawed(flaw)
            }
            self.verdicts[need] = verdict
        }
    }

    static let lateReason = "the time limit expired"
    private var isLate: Bool { self.clock.now >= self.deadline || Task.isCancelled }

    private mutating func obstacle(to need: Need) async -> String? {
        guard !self.isLate else {
            return Self.lateReason
        }
        if case .query = need.kind {
            return nil
        }
        guard need.tools?.site(on: self.node, in: self.inventory).isLocal != true else {
            return nil
        }
        if self.isReachable == nil {
            self.isReachable = await self.shell("true").status == 0
        }
        guard self.isReachable == true else {
            return "the SSH login failed"
        }
        if let user = need.user, need.kind != .user,
            self.verdicts[Need(node: need.node, kind: .user, user: user)] != .passed
        {
            return "the login cannot become '\(user)'"
        }
        guard need.tools != nil, let name = self.inventory.ownServices(of: self.node).first,
            case .container? = self.inventory.service(name, on: self.node)?.driver
        else {
            return nil
        }
        if self.isContainerRunning == nil {
            self.isContainerRunning =
                await self.ask(.generic(ProbeCall(.service, ["name": name])))["running"] == .bool(true)
        }
        return self.isContainerRunning == true ? nil : "its container was not seen running"
    }

    private mutating func attempt(_ need: Need) async -> Verdict {
        switch need.kind {
        case .service(let name, let access): await self.service(name, access)
        case .dependents(let name): await self.dependents(of: name)
        case .user: await self.user(of: need)
        case .ownSudo:
            .flawed(.init(grade: .unknown, summary: "the rights of steps that call sudo themselves were not checked"))
        case .program(let name): await self.program(name, need)
        case .destination(let path): await self.destination(path, need)
        case .directories(let key, let paths, let access): await self.directories(key, paths, access, need)
        case .backupFolder(let path): await self.backupFolder(path, need)
        case .query(let name): await self.query(name)
        case .tool(let name): await self.tool(name, need)
        case .file(let setting, let path): await self.file(setting, path, need)
        case .connection: await self.connection(need)
        }
    }

    // MARK: Probes

    /// The result of a script.
    struct Reply {
        private static let quoteLimit = 300

        let facts: [String: Fact]

        /// `nil` if the script did not run to its end.
        var status: Int64? {
            if case .int(let status)? = self.facts["exit_status"] { status } else { nil }
        }

        var problem: String { self.facts["problem"]?.text.printable ?? "no answer" }

        /// The first line of the output, or else the last line of the errors.
        var line: String {
            let output = self.facts["stdout"]?.text.plainOutput.split(separator: "\n").first
            return (output ?? self.facts["stderr"]?.text.plainOutput.split(separator: "\n").last ?? "").prefix(
                Self.quoteLimit
            )
            .printable
        }

        /// Passes with the exit status 0, and has the flaw with any other.
        func verdict(_ flaw: Verdict.Flaw) -> Verdict {
            self.status.map { $0 == 0 ? .passed : .flawed(flaw) } ?? .untried(self.problem)
        }
    }

    /// Runs a script as the need's user and in its place, or without one as the login user.
    func shell(
        _ script: String,
        _ arguments: String...,
        for need: Need? = nil,
        timeout: Milliseconds = Self.probeTimeout
    ) async -> Reply {
        // The probe would resolve a reference, even one that a discovered label only imitates.
        guard !arguments.contains(where: ReferenceText.occurs) else {
            return Reply(facts: ["problem": .string("a path contains a secret")])
        }
        var request = self.request(.ssh(["sh", "-c", script, "check"] + arguments), timeout)
        request.become = need?.user.map { .user(Become(user: $0)) } ?? BecomeChoice.none
        request.tools = need?.tools
        return Reply(facts: await self.probes.probe(request, in: self.inventory).first?.facts ?? [:])
    }

    func ask(_ question: ProbeRequest.Question) async -> [String: Fact] {
        await self.probes.probe(self.request(question, Self.probeTimeout), in: self.inventory).first?.facts ?? [:]
    }

    private func request(_ question: ProbeRequest.Question, _ timeout: Milliseconds) -> ProbeRequest {
        let left = max(self.deadline.elapsed(since: self.clock.now), .seconds(1))
        return ProbeRequest(question: question, targets: [self.node.name], timeout: min(timeout, left))
    }
}
