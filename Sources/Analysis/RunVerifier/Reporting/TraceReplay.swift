// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// Replays a path on a run and a cluster state, without the search's caches.
struct TraceReplay {
    private let explorer: Explorer
    private var runState: RunSearchState
    /// A copy of the run whose reasons show values, which the search does not compute.
    private var narrator: RunMachine
    private var narration = Narration()
    private var clusterState: AbstractCluster
    private(set) var simulated: SimulatedReplay
    private(set) var lines: [Trace.Line] = []
    private(set) var path: [StepName] = []
    /// The guesses about data that the model lacks.
    private(set) var guesses: [String] = []
    private(set) var failure: String?
    private(set) var isFaithful = true
    private(set) var findings: [Finding] = []
    /// The offset of the clock from the reported time, caused by the search's stretched deadlines.
    private var stretch: Int64 = 0
    /// The reported time at which each step was entered.
    private var entered: [StepKey: Instant] = [:]

    init(_ explorer: Explorer, clusterState: AbstractCluster) {
        self.explorer = explorer
        self.runState = explorer.setting.firstRunState
        self.narrator = RunMachine(proving: explorer.setting.binding)
        self.clusterState = clusterState
        self.simulated = SimulatedReplay(explorer.setting, clusterState: clusterState)
        let unhealthiness = explorer.setting.rules.kinds.indices.compactMap {
            explorer.setting.rules.description(of: $0, in: clusterState)
        }
        let text = unhealthiness.isEmpty ? "all nodes are healthy" : unhealthiness.joined(separator: "; ")
        self.addLine(
            "counterexample, starting from: \(text)\(explorer.setting.rules.leadership(in: clusterState))",
            importance: 5
        )
    }

    mutating func compare(with state: Int) {
        let isSame = self.explorer.setting.fingerprint(of: self.runState) == self.explorer.fingerprint(of: state)
        let isClusterUnchanged =
            self.explorer.settled(self.clusterState, at: state) == self.explorer.clusterState(of: state)
        self.isFaithful = self.isFaithful && isSame && isClusterUnchanged
    }

    mutating func follow(_ move: Move) {
        let before = self.clusterState
        self.findings = []
        var passing: Instant?
        if case .deadline(let index) = move {
            let moment = self.moment(of: self.runState.clocks.deadlines[index])
            self.stretch = self.runState.now.milliseconds - moment.milliseconds
            passing = moment
        }
        self.narrate(move)
        if case .ended(let ask, let ending) = move, [.timedOut, .timedOutAfterwards].contains(ending) {
            // In the search every command takes a second.
            self.stretch -= max(0, (self.runState.asks[ask].act?.timeout.count ?? 0) - 1_000)
        }
        self.findings += self.explorer.setting.harm.findings(of: move, by: self.runState, in: before)
        self.change(by: move)
        self.findings += self.explorer.setting.findings(before, self.clusterState)
        guard !move.isClusterEvent else {
            self.simulated.follow(move)
            return
        }
        if case .began(let ask) = move, case .act(let act) = self.runState.asks[ask] {
            let rules = self.explorer.setting.rules
            self.findings += self.explorer.setting.properties.truthFindings(
                act,
                self.runState.machine,
                rules,
                self.clusterState
            )
        }
        var maker = EventMaker(self.explorer.setting)
        let event = maker.event(for: move, at: self.runState, before)
        var effects: [RunEffect] = []
        do {
            if let handled = try self.runState.handle(event, self.explorer.setting.properties) {
                effects = try self.narrator.handle(handled.event, guessing: handled.guesser)
            }
        } catch {
            self.isFaithful = false
        }
        self.simulated.follow(move, event, beside: self.runState)
        if let passing {
            self.stretch = self.runState.now.milliseconds - passing.milliseconds
        }
        self.findings += self.runState.findings
        for case .note(let note) in effects {
            self.narrate(note)
        }
    }

    private var now: Instant {
        Instant(milliseconds: self.runState.now.milliseconds - self.stretch)
    }

    /// Returns the time at which a deadline passes according to the runbook.
    private func moment(of deadline: RunMachine.Deadline) -> Instant {
        let length = self.explorer.setting.deadlinePolicy.length(of: deadline) ?? .zero
        let start = deadline.step.flatMap { self.entered[$0] } ?? Instant(milliseconds: 0)
        return max(self.now, start + length)
    }

    /// Applies the move to the cluster.
    private mutating func change(by move: Move) {
        let rules = self.explorer.setting.rules
        switch move {
        case .fault(let fault, let node): rules.inject(fault, at: node, in: &self.clusterState)
        case .progress(let progress): rules.happen(progress, in: &self.clusterState)
        case .ended(let ask, let ending):
            if ending.takesEffect {
                self.complete(ask)
            }
        case .printed(let ask, _): self.complete(ask)
        case .exited(let ask, let status):
            if self.runState.asks[ask].act?.isDone(with: status) ?? false {
                self.complete(ask)
            }
        case .started, .resumed, .cancelled, .answer, .began, .granted, .denied, .answered, .notified, .timer, .limit,
            .deadline,
            .settled, .triggerResolved, .guessed, .nodesUp:
            break
        }
    }

    /// Applies the effect of a requested action.
    private mutating func complete(_ ask: Int) {
        let rules = self.explorer.setting.rules
        if let act = self.runState.asks[ask].act, let node = act.target.flatMap({ rules.index(of: $0) }) {
            rules.complete(
                act.effectOnNode(in: self.explorer.setting.binding.inventory),
                at: node,
                in: &self.clusterState
            )
        }
    }

    // MARK: Descriptions

    private mutating func addLine(
        _ text: String,
        line: StepLocations.Spot? = nil,
        importance: Int,
        isInjectedFault: Bool = false
    ) {
        self.lines.append(
            Trace.Line(
                at: self.now,
                line: line?.line,
                runbook: line?.runbook,
                text: text,
                isInjectedFault: isInjectedFault,
                importance: importance
            )
        )
    }

    private func line(of key: StepKey) -> StepLocations.Spot? {
        self.explorer.setting.properties.places[key]
    }

    private mutating func narrate(_ move: Move) {
        switch move {
        case .fault(let fault, let node):
            self.addLine(
                "\(self.explorer.setting.rules.name(node)) \(fault.text)",
                importance: 5,
                isInjectedFault: true
            )
        case .progress(let progress): self.addLine(self.explorer.setting.rules.text(of: progress), importance: 2)
        case .resumed: self.addLine("the engine crashes, and the run is resumed", importance: 5, isInjectedFault: true)
        case .cancelled: self.addLine("an operator cancels the run", importance: 5, isInjectedFault: true)
        case .triggerResolved: self.addLine("the trigger resolves", importance: 5)
        case .answer(let ask, let variant, let lie): self.notifyOfAnswer(ask, variant, lie)
        case .began(let ask):
            if case .act(let act) = self.runState.asks[ask] {
                self.addLine("\(act.words) starts", line: self.line(of: act.step), importance: 4)
            }
        case .ended(let ask, let ending):
            if ending != .done, let act = self.runState.asks[ask].act {
                let isInjectedFault = ![.doneBefore, .stopped, .unreachable, .neverSent, .unheard].contains(ending)
                self.addLine(
                    "\(act.words) \(ending.words)",
                    line: self.line(of: act.step),
                    importance: 5,
                    isInjectedFault: isInjectedFault
                )
            }
        case .printed(let ask, let text):
            if let act = self.runState.asks[ask].act, text != self.explorer.setting.oracle.opaqueText {
                let words = "\(act.words) prints '\(self.explorer.setting.oracle.texts[text])'"
                self.addLine(words, line: self.line(of: act.step), importance: 4)
            }
        case .exited(let ask, let status):
            if let act = self.runState.asks[ask].act {
                let words = "\(act.words) exits with status \(status)"
                self.addLine(
                    words,
                    line: self.line(of: act.step),
                    importance: 5,
                    isInjectedFault: !act.isDone(with: status)
                )
            }
        case .granted(let ask, let index):
            let inputs = self.runState.inputs(at: ask, self.explorer.setting.oracle)[index]
            let values = inputs.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: ", ")
            let isManual = if case .gate(let gate) = self.runState.asks[ask] { gate.kind == .manualStep } else { false }
            self.addLine(
                "\(isManual ? "an operator confirms" : "an approver approves")\(inputs.isEmpty ? "" : " with \(values)")",
                line: self.openLine,
                importance: 4
            )
        case .answered(_, let decision):
            self.addLine(decision.text(by: "an operator"), line: self.openLine, importance: 4)
        case .denied: self.addLine("an approver denies", line: self.openLine, importance: 4)
        case .notified(_, let isDelivered):
            if !isDelivered {
                self.addLine("the notification is lost", importance: 5, isInjectedFault: true)
            }
        case .timer:
            if let gate = self.runState.machine.openGates.first?.gate {
                self.addLine(
                    "the \(gate.kind == .approval ? "approval" : "question") times out",
                    line: self.openLine,
                    importance: 4
                )
            }
        case .limit: self.addLine("the step times out", line: self.openLine, importance: 3)
        case .deadline(let index):
            let step = self.runState.clocks.deadlines[index].step
            let whose = step.map { "the deadline of '\(self.narration.name(of: $0))'" } ?? "the run's deadline"
            self.addLine("\(whose) passes", line: step.flatMap { self.line(of: $0) }, importance: 5)
        case .settled(_, let happened):
            self.addLine(
                "an operator confirms that the command \(happened ? "happened" : "did not happen")",
                importance: 4
            )
        case .guessed(let truth):
            if case .guess(let question)? = self.runState.deferred?.need {
                let guess = "\(question.text) is \(truth.map { "\($0)" } ?? "unknown")"
                self.guesses.append(guess)
                self.addLine("guess: \(guess)", line: self.openLine, importance: 4)
            }
        case .started, .nodesUp: break
        }
    }

    private var openLine: StepLocations.Spot? {
        self.runState.machine.runningSteps.last.flatMap { self.line(of: $0) }
    }

    private mutating func notifyOfAnswer(_ ask: Int, _ variant: Int, _ lie: Move.FalseReport?) {
        let rules = self.explorer.setting.rules
        let oracle = self.explorer.setting.oracle.answering(self.runState.asks[ask], of: self.runState.machine)
        var targets: [NodeName] = []
        if case .observe(_, let nodes) = self.runState.asks[ask] {
            targets = nodes
        }
        if case .visibility(_, let order) = self.runState.asks[ask] {
            targets = order.targets
            let options = oracle.options(for: order.question)
            let alternatives = oracle.combinations(for: order.question, targets: order.targets.count)
            var rest = variant % alternatives
            let clusterState = self.clusterState
            let hasText = oracle.hasText(order.question)
            if !hasText, variant >= alternatives {
                self.addLine("partitions are being reassigned", line: self.openLine, importance: 3)
            }
            let text =
                variant < alternatives || !hasText || variant / alternatives == oracle.opaqueText
                ? "" : ", with output '\(oracle.texts[variant / alternatives])'"
            let words = (targets.isEmpty ? ["the result"] : targets.map(\.text)).map { name in
                defer { rest /= options }
                if let index = rules.index(of: NodeName(name)), !clusterState[index].isCut,
                    clusterState[index].phase != .up,
                    order.question.isServed(by: rules.inventory.nodes[index])
                {
                    return "\(name): connection refused"
                }
                return "\(name): \(oracle.text(rest % options, for: order.question))"
            }
            if options > 1 {
                self.addLine(words.joined(separator: ", ") + text, line: self.openLine, importance: 3)
            }
        }
        if let lie, let index = rules.index(of: targets[lie.target]) {
            let appearance = rules.appearances(of: index, in: self.clusterState)[lie.appearance].text
            let text = "wrong probe result: \(targets[lie.target]) \(appearance)"
            self.addLine(text, line: self.openLine, importance: 5, isInjectedFault: true)
        }
    }

    private mutating func narrate(_ note: RunNote) {
        switch note {
        case .entered(let key, let verb, let label):
            self.entered[key] = self.now
            for heading in label.map({ self.narration.enter($0) }) ?? [] {
                self.addLine(heading, line: self.line(of: key), importance: 1)
            }
            guard label?.state.origin != .implied else {
                return
            }
            self.path.append(key.stepName)
            // The line of a condition is that of its result.
            if label?.state.check == nil {
                let importance = PlanAction.evaluatingVerbs.union(["notify", "finish", "pause"]).contains(verb) ? 0 : 1
                self.addLine(
                    "\(verb) '\(self.narration.name(of: key))'",
                    line: self.line(of: key),
                    importance: importance
                )
            }
        case .chose(let key, let branch): self.narration.choose(branch, at: key)
        case .left(let key, let outcome, let reason):
            let (name, line) = ("'\(self.narration.name(of: key))'", self.line(of: key))
            let result = self.narration.leave(key, outcome, reason: reason)
            let why =
                (result?.reason ?? result?.values).map { ": \($0.count > 160 ? $0.prefix(159) + "…" : $0[...])" } ?? ""
            if outcome == .skipped {
                self.addLine("\(name) is skipped\(why)", line: line, importance: 1)
            } else if outcome != .succeeded {
                self.failure = self.failure ?? "\(name) ends as \(outcome.rawValue)"
                self.addLine("\(name) \(outcome.rawValue)\(why)", line: line, importance: 3)
            } else if let result, self.narration.label(of: key)?.state.check != nil {
                self.addLine(
                    "\(name): \(result.kind == .decided ? result.word : "yes")\(why)",
                    line: line,
                    importance: 2
                )
            }
        case .targetEnded, .retrying, .waiting, .halted, .cleanupStopped, .voteCounted, .inDoubt,
            .stopping, .warning, .slow, .ignored, .tookDown, .returned, .summary, .paused, .unpaused, .reused:
            break
        }
    }
}

extension RunSearchState.PendingRequest {
    var act: Action? {
        switch self {
        case .act(let act), .running(let act, _), .inquiry(let act, _, _): act
        case .visibility, .observe, .gate, .notice: nil
        }
    }
}

extension Action {
    fileprivate var words: String {
        "'\(self.summary)' on \(self.target?.text ?? "the local machine")"
    }
}

extension Move.Ending {
    fileprivate var words: String {
        switch self {
        case .done: "succeeds"
        case .failed: "fails with exit status 1"
        case .timedOut: "hangs until its timeout"
        case .timedOutAfterwards: "takes effect, but hangs until its timeout"
        case .doubtfulAndDone: "takes effect, but its result is lost"
        case .doubtful: "has no effect, and its result is lost"
        case .unreachable: "is not sent: the host is unreachable"
        case .stopped: "is stopped"
        case .neverSent: "was never sent"
        case .doneBefore: "had already been executed"
        case .unheard: "is in doubt: its host is unreachable"
        }
    }
}

extension ClusterModel.Fault {
    fileprivate var text: String {
        switch self {
        case .dies: "crashes"
        case .losesItsData: "crashes and loses its data"
        case .isCutOff: "becomes unreachable"
        case .isBack: "is reachable again"
        case .isStartedByOthers: "is started outside the run"
        case .splitsControllers: "is disconnected from the other controllers"
        case .joinsControllers: "is reconnected to the other controllers"
        }
    }
}

extension ClusterModel {
    func text(of progress: Progress) -> String {
        switch progress {
        case .starts(let index): "\(self.name(index)) has started"
        case .election: "the running members elect a leader"
        case .elects(let index): "the running members elect \(self.name(index))"
        case .joins(let index): "\(self.name(index)) joins the leader"
        case .catchesUp(let index): "\(self.name(index)) has caught up"
        case .sessionExpires(let index): "the ZooKeeper session of \(self.name(index)) expires"
        case .freesDisk(let index): "the disk of \(self.name(index)) has free space again"
        }
    }

    /// Names the leader if it is not the default one.
    fileprivate func leadership(in clusterState: AbstractCluster) -> String {
        let leader = self.leader(clusterState).flatMap {
            $0 == self.members.last(where: { clusterState[$0].isReachable }) ? nil : $0
        }
        let controllers = Set(self.brokers + self.controllers).sorted().filter {
            clusterState[$0].isPreferredController
        }
        return (leader.map { "; \(self.name($0)) is the leader" } ?? "")
            + controllers.map { "; \(self.name($0)) is the controller" }.joined()
    }

    /// Scores how unhealthy the cluster is.
    ///
    /// Lost data weighs more than being down.
    func unhealthiness(in clusterState: AbstractCluster) -> Int {
        self.kinds.indices.reduce(0) { sum, index in
            let isLost = self.kinds[index] == .member && clusterState[index].content < NodeState.wholeContent
            return sum + (self.description(of: index, in: clusterState) == nil ? 0 : isLost ? 2 : 1)
        }
    }

    /// Describes the unhealthy nodes for a report.
    func problem(in clusterState: AbstractCluster) -> String {
        var all = self.kinds.indices.compactMap { self.description(of: $0, in: clusterState) }
        let starting = self.kinds.indices.filter { clusterState[$0].phase == .starting && !clusterState[$0].isCut }
        all += starting.map { "\(self.name($0)) is starting" }
        let leaderless = self.members.filter { clusterState[$0].isReachable && clusterState[$0].role == .looking }
        if !leaderless.isEmpty {
            let names = leaderless.map { self.name($0).text }.joined(separator: ", ")
            all.append("\(names) \(leaderless.count == 1 ? "is" : "are") running without a leader")
        }
        return all.isEmpty ? "all nodes are healthy" : all.joined(separator: "; ")
    }

    /// Returns `nil` for a healthy node.
    func description(of index: Int, in clusterState: AbstractCluster) -> String? {
        let node = clusterState[index]
        if node.isCut {
            return "\(self.name(index)) is unreachable"
        }
        if self.kinds[index] == .broker, node.isDiskFull || node.hasOfflineDirectory {
            let troubles = [
                node.isDiskFull ? "a full disk" : nil, node.hasOfflineDirectory ? "an offline log directory" : nil,
            ]
            let state = node.phase == .down ? "is down" : "is running"
            return "\(self.name(index)) \(state) with \(troubles.compactMap { $0 }.joined(separator: " and "))"
        }
        if self.keepsLog(index) && node.isEmptied
            || self.kinds[index] == .member && !node.holdsData && node.phase == .up
        {
            return "\(self.name(index)) is \(node.phase == .down ? "down" : "running") with an empty disk"
        }
        guard node.phase == .down else {
            let isIsolated = self.controllers.contains(index) && node.isIsolated
            return isIsolated ? "\(self.name(index)) is disconnected from the other controllers" : nil
        }
        guard self.kinds[index] == .member else {
            guard !node.lacksCommitted else {
                return "\(self.name(index)) is down, and its disk lacks committed records"
            }
            let isBehind = self.partitions.contains { $0.waits(despite: index, clusterState) }
            return "\(self.name(index)) is down\(isBehind ? " and behind" : "")"
        }
        if !node.holdsData {
            return "\(self.name(index)) is down with an empty disk"
        }
        let lack = self.kafka.hasRestoredVoters ? ", and its disk lacks committed records" : " and behind"
        return "\(self.name(index)) is down\(node.content < NodeState.wholeContent ? lack : "")"
    }
}
