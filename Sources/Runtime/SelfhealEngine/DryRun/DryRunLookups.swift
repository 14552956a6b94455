// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import SecretMasking

/// Finds out what a dry run can know about its assumptions: whether commands can start, and what later probes answer now.
struct DryRunLookups {
    /// The time after which no further lookup begins, so that hosts that are down cannot stall a dry run.
    private static let budget = Milliseconds.minutes(1)
    private static let loginTimeout = Milliseconds.seconds(10)

    private let probes: any ProbeRunner
    private let clock: any WallClock
    private let inventory: Inventory
    private let secrets: RunSecrets
    private var spent = Milliseconds.zero
    private var answers: [ProbeRequest: [ProbeReport]] = [:]
    private var failedLogins: Set<ProbeRequest> = []
    private var facts: [NodeName: ProbeReport] = [:]
    private var results: [StepKey: (Lookup, [ProbeReport])] = [:]
    private(set) var hasSkipped = false

    init(probes: any ProbeRunner, clock: any WallClock, inventory: Inventory, secrets: RunSecrets) {
        (self.probes, self.clock, self.inventory, self.secrets) = (probes, clock, inventory, secrets)
    }

    /// Sends a probe once, or returns `nil` if the time for lookups is over.
    private mutating func answer(to order: ProbeRequest) async -> [ProbeReport]? {
        if let known = self.answers[order] {
            return known
        }
        guard self.spent < Self.budget else {
            self.hasSkipped = true
            return nil
        }
        let began = self.clock.now
        let reports = self.secrets.mask(await self.probes.probe(order, in: self.inventory))
        self.spent = self.spent + self.clock.now.elapsed(since: began)
        self.answers[order] = reports
        return reports
    }

    /// Sends a step's probe, and keeps the answer for later guards.
    mutating func answer(to lookup: Lookup, at step: StepKey, isResult: Bool) async -> [ProbeReport]? {
        let reports = await self.answer(to: lookup.order)
        self.results[step] = isResult ? reports.map { (lookup, $0) } : nil
        return reports
    }

    /// Returns the targets of the probes of some steps; that of a probe without any is `nil`.
    func targets(of steps: [StepKey]) -> [NodeName?] {
        let lists: [[NodeName]] = steps.compactMap { self.results[$0]?.0.order.targets }
        return lists.flatMap { list -> [NodeName?] in list.isEmpty ? [nil] : list.map(Optional.some) }
    }

    /// Says what a guard is now; `sources` has the steps whose results it reads.
    mutating func verdict(on lookup: GuardLookup, of state: PlanState, reading sources: [StepKey]) async -> String? {
        let nodes = lookup.nodes(readBy: state)
        guard await self.observe(nodes) else {
            return nil
        }
        return lookup.verdict(
            on: state,
            facts: nodes.compactMap { self.facts[$0] },
            answers: sources.compactMap { self.results[$0] }
        )
    }

    /// Returns whether the facts of these nodes are known.
    private mutating func observe(_ nodes: [NodeName]) async -> Bool {
        let unseen = nodes.filter { self.facts[$0] == nil }
        guard !unseen.isEmpty else {
            return true
        }
        guard self.spent < Self.budget else {
            self.hasSkipped = true
            return false
        }
        let began = self.clock.now
        for report in self.secrets.mask(await self.probes.observe(unseen, in: self.inventory)) {
            if let node = report.target {
                self.facts[node] = report
            }
        }
        self.spent = self.spent + self.clock.now.elapsed(since: began)
        return true
    }

    mutating func areServing(_ nodes: [NodeName]) async -> Bool {
        await self.observe(nodes) && nodes.allSatisfy { self.facts[$0]?.facts["serving"] == .bool(true) }
    }

    mutating func isRunning(_ service: String, on node: NodeName) async -> Bool {
        let question = ProbeRequest.Question.generic(ProbeCall(.service, ["name": service]))
        let order = ProbeRequest(question: question, targets: [node], timeout: Self.loginTimeout)
        return await self.answer(to: order)?.first?.facts["running"] == .bool(true)
    }

    /// Returns what the probes of some steps have answered.
    func reports(of steps: [StepKey]) -> [ProbeReport] {
        steps.flatMap { self.results[$0]?.1 ?? [] }
    }

    /// Logs in as the command's user and checks what it needs; a failed login is returned only once.
    mutating func obstacle(to act: Action, needing needs: StartConditions) async -> StartConditions.Finding? {
        guard let node = act.node(in: self.inventory), node.pod == nil else {
            return act.isLocal && act.setting.become == nil ? needs.localObstacle.map { .init(text: $0) } : nil
        }
        let login = Self.request(["true"], for: act, on: node)
        guard !self.failedLogins.contains(login), let facts = await self.answer(to: login)?.first?.facts else {
            return nil
        }
        guard facts["exit_status"] == .int(0) else {
            self.failedLogins.insert(login)
            let problem = ["problem", "stderr"].compactMap { facts[$0]?.text.plainOutput.split(separator: "\n").first }
                .first
            let user = act.setting.become.map { " as \($0.user)" } ?? ""
            // Without the host's name, the same failure on several hosts is one finding.
            let reason = problem?.replacing(" (\(node.name)\(user))", with: "") ?? "it runs no commands"
            return .init(text: "the login\(user) fails: \(reason)", isLogin: true)
        }
        guard let query = needs.query,
            let output = await self.answer(to: Self.request(query, for: act, on: node))?.first?.facts["stdout"]
        else {
            return nil
        }
        guard let finding = needs.obstacle(in: output.text) else {
            return await self.obstacle(toControl: act, on: node)
        }
        return finding
    }

    /// Asks, as `doctor` does, whether systemd accepts a service's command from a login without sudo.
    private mutating func obstacle(toControl act: Action, on node: Node) async -> StartConditions.Finding? {
        guard act.effectClass.isMutating, act.setting.become == nil, let user = node.ssh?.user, user != "root",
            let (name, verb) = act.services(in: self.inventory).first,
            let service = self.inventory.service(name, on: node), service.driver(for: verb)?.unit != nil,
            service.privilege(for: verb, on: node) == .login
        else {
            return nil
        }
        let question = ProbeRequest.Question.generic(ProbeCall(.service, ["name": name, "rights": "true"]))
        let order = ProbeRequest(question: question, targets: [node.name], timeout: Self.loginTimeout)
        guard let facts = await self.answer(to: order)?.first?.facts, facts["controllable"] == .bool(false),
            facts["state"] != .string(ServiceState.missing.rawValue)
        else {
            return nil
        }
        return facts["problem"].map { .init(text: $0.text) }
    }

    /// Checks the files that a command needs, as its user.
    mutating func obstacle(to act: Action, needing needs: FileConditions) async -> StartConditions.Finding? {
        guard let node = act.node(in: self.inventory) else {
            let isOwn = act.isLocal && act.setting.become == nil
            return isOwn ? needs.obstacle(in: needs.questions.map(HostFact.init(local:))) : nil
        }
        guard node.pod == nil, !self.failedLogins.contains(Self.request(["true"], for: act, on: node)),
            let query = needs.query,
            let output = await self.answer(to: Self.request(query, for: act, on: node))?.first?.facts["stdout"]
        else {
            return nil
        }
        return needs.obstacle(in: HostFact.all(in: output.text))
    }

    /// Checks the file that a step would replace, as its user.
    mutating func obstacle(to act: Action, needing needs: WriteConditions) async -> StartConditions.Finding? {
        guard let node = act.node(in: self.inventory) else {
            return act.isLocal && act.setting.become == nil ? needs.obstacle(in: WriteFacts(local: needs)) : nil
        }
        guard node.pod == nil, !self.failedLogins.contains(Self.request(["true"], for: act, on: node)),
            let output = await self.answer(to: Self.request(WriteFacts.query(for: needs), for: act, on: node))?.first?
                .facts["stdout"]
        else {
            return nil
        }
        return needs.obstacle(in: WriteFacts(in: output.text))
    }

    private static func request(_ words: [String], for act: Action, on node: Node) -> ProbeRequest {
        var order = ProbeRequest(question: .ssh(words), targets: [node.name], timeout: self.loginTimeout)
        order.become = act.setting.become.map { .user($0) } ?? BecomeChoice.none
        return order
    }
}
