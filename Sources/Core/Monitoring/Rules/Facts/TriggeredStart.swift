// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// Everything that the rules know about the start of a triggered run, or about its approval.
struct TriggeredStart {
    /// A requested start that has not become a run yet.
    struct Coming {
        let runbook: String
        /// The locks that it takes; empty while it needs an approval first.
        let locks: [String]
        let origin: Rules.Origin
        let isWebhook: Bool
        let question: OpenQuestion?
    }

    let runbook: WatchedRunbook
    var cause: Cause
    let now: Instant
    let settings: MonitorSettings
    let inventory: Inventory
    let nodes: NodeStates
    let maintenance: Maintenance
    let freeze: Freeze?
    let holds: [Hold]
    var load: LoadReading?
    /// All recent runs, both manual and triggered.
    var runs: [KnownRun] = []
    var coming: [Coming] = []
    /// The reason that the run of another monitor makes its locks unavailable.
    var lockConflict: String?
    var lastChanges: [NodeName: LastChange] = [:]
    /// The nodes that ended runs have left drained.
    var drains: [Hold] = []
    /// The failing nodes that a run has changed, and that have not been probed since its end.
    var awaitedNodes: Set<NodeName> = []
    /// The probes whose latest results may be from before a run or the end of a hold.
    var outdatedChecks: Set<HealthCheck> = []
    /// Whether a person is approving it.
    var isApproved = false
    /// Whether the run would leave the held nodes out.
    private(set) var skipsHeld = false
    /// The origins of the runs that the rule which is being asked counts.
    private(set) var counted = Rules.Origin.allCases
    /// Whether that rule counts the runs of webhooks apart from those of conditions and alerts.
    private(set) var countsWebhooksApart = false

    /// The run that would start.
    var binding: RunBinding {
        var binding = self.wholeBinding
        binding.leaveOut(self.leftOut, skippingHeld: false, under: [])
        return binding
    }

    private var wholeBinding: RunBinding {
        RunBinding(
            run: "triggered",
            plan: self.runbook.plan,
            parameters: self.runbook.parameters.merging(self.cause.given) { $1 },
            inventory: self.inventory,
            requestedBy: "selfheal"
        )
    }

    var locks: [PlanLock] {
        self.runbook.locks(given: self.cause.given, in: self.inventory)
    }

    var leftOut: [NodeName] {
        guard !self.holds.isEmpty, self.cause.origin == .job else {
            return self.holds.isEmpty ? [] : self.lentNodes
        }
        return self.cause.isWebhook ? [] : self.wholeBinding.stoppedTargets(under: self.holds, at: self.now)
    }

    /// The nodes that a run for a mass failure leaves out, because a run whose lock it borrows is restarting them.
    private var lentNodes: [NodeName] {
        guard self.runbook.plan.isForMassFailure else {
            return []
        }
        let lenders = self.runs.filter(self.borrows).map(\.run)
        return self.holds.filter { $0.run.map(lenders.contains) == true }.flatMap(\.nodes)
            .filter { self.inventory[$0] != nil }.sorted()
    }

    /// Whether the run would take a lock that another has yielded.
    func borrows(from run: KnownRun) -> Bool {
        run.ended == nil && !run.yielded.isEmpty && self.locks.contains(where: run.yields)
    }

    /// Returns the counted runs that match.
    func runs(where matches: (Int) -> Bool) -> [KnownRun] {
        self.positions(where: matches).map { self.runs[$0] }
    }

    /// Returns the indices of the counted runs that match, because copying a thousand runs for each alert is slow.
    func positions(where matches: (Int) -> Bool) -> [Int] {
        self.runs.indices.filter {
            matches($0) && self.counted.contains(self.runs[$0].origin) && self.runs[$0].isCounted
                && (self.runs[$0].person != nil || self.counts(isWebhook: self.runs[$0].alert?.kind == .webhook))
        }
    }

    /// Returns the start for a rule that counts only some triggered runs.
    func counting(_ origins: [Rules.Origin]) -> Self {
        var start = self
        start.counted = [.manual] + origins
        return start
    }

    /// Returns the start for a limit that jobs share only if it is written, or `nil` if the limit does not apply to it.
    func under(_ limit: MonitorSettings.Limit) -> Self? {
        if self.settings.limitsOnJobs.contains(limit) {
            return self
        }
        return self.cause.origin == .job ? nil : self.counting([.repair]).separating(by: limit)
    }

    /// Returns the start for a limit that counts webhooks apart as long as it has its default.
    func separating(by limit: MonitorSettings.Limit) -> Self {
        let (site, usual) = (self.settings, MonitorSettings())
        let hasDefault =
            switch limit {
            case .rate: (site.limit, site.limitWindow) == (usual.limit, usual.limitWindow)
            case .cooldown: site.cooldown == usual.cooldown
            case .askAfter: site.startsBeforeAsking == usual.startsBeforeAsking
            case .refuseAfter: site.startsBeforeRefusing == usual.startsBeforeRefusing
            case .concurrency, .failures: false
            }
        var start = self
        start.countsWebhooksApart = hasDefault && !site.limitsOnJobs.contains(limit)
        return start
    }

    private func counts(isWebhook: Bool) -> Bool {
        !self.countsWebhooksApart || isWebhook == self.cause.isWebhook
    }

    /// Returns a node of a group that an alert passes to its runbook.
    func namedNode(in group: NodeStates.Group) -> NodeName? {
        guard !self.cause.isCondition, !self.isApproved else {
            return nil
        }
        return self.nodes.all(group).lazy.filter { name in
            self.cause.given.values.contains { self.mayRefer($0.text, name) }
        }.min()
    }

    /// The command with which an operator starts the same run.
    var command: String {
        let parameters = self.cause.given.sorted { $0.key < $1.key }.flatMap { ["--param", "\($0)=\($1.text)"] }
        let cluster = self.inventory.home.map { ["--cluster", $0] } ?? []
        let words = ["selfheal", "run", self.runbook.name] + cluster + parameters
        return words.map(ShellWords.quote).joined(separator: " ")
    }

    /// Whether a label contains the node's name or host, and its port does not select another node on that host.
    private func mayRefer(_ label: String, _ name: NodeName) -> Bool {
        let host = String(label.prefix { $0 != ":" })
        guard let node = self.inventory[name], host == name.text || host == node.host || label == node.host else {
            return false
        }
        let owner = self.inventory.nodes.first {
            $0.host == host && $0.ports.values.contains { label == "\(host):\($0)" }
        }
        return owner.map { $0.name == name } ?? true
    }

    /// The counted starts.
    var starting: [Coming] {
        self.coming.filter { self.counted.contains($0.origin) && self.counts(isWebhook: $0.isWebhook) }
    }

    /// Asks the rules that apply and that `isChosen`, which are all by default.
    func obstacle(among isChosen: (any Rule) -> Bool = { _ in true }) -> Rules.Obstacle? {
        let plan = self.runbook.plan
        let applicant = Rules.Applicant(
            origin: self.cause.origin,
            isApprovedForMassFailure: self.isApproved && plan.isForMassFailure,
            written: self.settings.limitsOnJobs
        )
        let entries = Rules.entries(at: self.isApproved ? .vote : .trigger, for: applicant).filter { isChosen($0.rule) }
        var start = self
        func ask() -> Rules.Obstacle? {
            Rules.obstacle(among: entries) { entry in
                start.counted = entry.counted(under: applicant.written)
                return entry.rule.answer(to: start)
            }
        }
        // One held node must not keep the others down, so a run for a mass failure that starts alone leaves it out.
        start.skipsHeld = plan.isForMassFailure && self.onEvidence != nil
        guard let obstacle = ask(), !(obstacle.isQuestion && self.isApproved) else {
            return nil
        }
        return obstacle.isQuestion && exchange(&start.skipsHeld, with: false) ? ask() : obstacle
    }
}

extension [KnownRun] {
    var ids: String { self.map(\.run.text).joined(separator: ", ") }
}
