// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SecretMasking

/// Finds out what a dry run can know about its assumptions: whether logins work, and what later probes answer now.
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
    private var triedLogins: Set<NodeName> = []
    private(set) var hasSkipped = false

    init(probes: any ProbeRunner, clock: any WallClock, inventory: Inventory, secrets: RunSecrets) {
        (self.probes, self.clock, self.inventory, self.secrets) = (probes, clock, inventory, secrets)
    }

    /// Sends a probe once, or returns `nil` if the time for lookups is over.
    mutating func answer(to order: ProbeRequest) async -> [ProbeReport]? {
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

    /// Logs in to the target of a command, unless that has been tried, and returns the reason that it fails.
    mutating func loginProblem(for act: Action) async -> String? {
        guard let node = act.node(in: self.inventory), node.pod == nil, act.setting.toolSite?.isLocal != true,
            self.triedLogins.insert(node.name).inserted
        else {
            return nil
        }
        var order = ProbeRequest(question: .ssh(["true"]), targets: [node.name], timeout: Self.loginTimeout)
        order.become = BecomeChoice.none
        guard let report = await self.answer(to: order)?.first, report.facts["exit_status"] != .int(0) else {
            return nil
        }
        let problem = report.facts["problem"]?.text ?? ""
        return problem.isEmpty ? "the login runs no commands" : problem
    }
}
