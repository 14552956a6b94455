// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// Replays a path on a run and a cluster state, without the search's caches.
struct TraceReplay {
    private let explorer: Explorer
    private var desk: RunSearchState
    private var world: AbstractCluster
    private(set) var simulated: SimulatedReplay
    private(set) var lines: [Trace.Line] = []
    private(set) var path: [StepName] = []
    private(set) var isFaithful = true
    private(set) var findings: [Finding] = []
    /// The offset of the clock from the reported time, caused by the search's stretched deadlines.
    private var stretch: Int64 = 0
    /// The reported time at which each step was entered.
    private var entered: [StepKey: Instant] = [:]

    init(_ explorer: Explorer, world: AbstractCluster) {
        self.explorer = explorer
        self.desk = RunSearchState(explorer.setting.binding)
        self.world = world
        self.simulated = SimulatedReplay(explorer.setting, world: world)
        let unwell = explorer.setting.rules.kinds.indices.compactMap {
            explorer.setting.rules.description(of: $0, in: world)
        }
        let text = unwell.isEmpty ? "all nodes are healthy" : unwell.joined(separator: "; ")
        self.say("counterexample, starting from: \(text)\(explorer.setting.rules.leadership(in: world))", importance: 5)
    }

    mutating func compare(with state: Int) {
        let isSame = self.explorer.setting.fingerprint(of: self.desk) == self.explorer.fingerprint(of: state)
        let isWorldSame = self.explorer.settled(self.world, at: state) == self.explorer.world(of: state)
        self.isFaithful = self.isFaithful && isSame && isWorldSame
    }

    mutating func follow(_ move: Move) {
        let before = self.world
        self.findings = []
        var passing: Instant?
        if case .deadline(let index) = move {
            let moment = self.moment(of: self.desk.clocks.deadlines[index])
            self.stretch = self.desk.now.milliseconds - moment.milliseconds
            passing = moment
        }
        self.tell(move)
        if case .ended(let ask, let ending) = move, [.timedOut, .timedOutAfterwards].contains(ending) {
            // In the search every command takes a second.
            self.stretch -= max(0, (self.desk.asks[ask].act?.timeout.count ?? 0) - 1_000)
        }
        self.findings += self.explorer.setting.harm.findings(of: move, asks: self.desk.asks, in: before)
        self.change(by: move)
        self.findings += self.explorer.setting.findings(before, self.world)
        guard !move.isOfTheWorld else {
            self.simulated.follow(move)
            return
        }
        if case .began(let ask) = move, case .act(let act) = self.desk.asks[ask] {
            let rules = self.explorer.setting.rules
            self.findings += self.explorer.setting.properties.truthFindings(act, self.desk.machine, rules, self.world)
        }
        var maker = EventMaker(self.explorer.setting)
        let event = maker.event(for: move, at: self.desk, before)
        do {
            try self.desk.handle(event, self.explorer.setting.properties)
        } catch {
            self.isFaithful = false
        }
        self.simulated.follow(move, event, beside: self.desk)
        if let passing {
            self.stretch = self.desk.now.milliseconds - passing.milliseconds
        }
        self.findings += self.desk.findings
        for note in self.desk.notes {
            self.tell(note)
        }
    }

    private var now: Instant {
        Instant(milliseconds: self.desk.now.milliseconds - self.stretch)
    }

    /// Returns the time at which a deadline passes according to the runbook.
    private func moment(of deadline: RunMachine.Deadline) -> Instant {
        let length = self.explorer.setting.lateness.length(of: deadline) ?? .zero
        let start = deadline.step.flatMap { self.entered[$0] } ?? Instant(milliseconds: 0)
        return max(self.now, start + length)
    }

    /// Applies the move to the cluster.
    private mutating func change(by move: Move) {
        let rules = self.explorer.setting.rules
        switch move {
        case .fault(let fault, let node): rules.strike(fault, at: node, in: &self.world)
        case .progress(let progress): rules.happen(progress, in: &self.world)
        case .ended(let ask, let ending):
            if ending.takesEffect {
                self.complete(ask)
            }
        case .printed(let ask, _): self.complete(ask)
        case .exited(let ask, let status):
            if self.desk.asks[ask].act?.isDone(with: status) ?? false {
                self.complete(ask)
            }
        case .started, .resumed, .cancelled, .answer, .began, .granted, .denied, .told, .timer, .limit, .deadline,
            .settled:
            break
        }
    }

    /// Applies the effect of a requested action.
    private mutating func complete(_ ask: Int) {
        let rules = self.explorer.setting.rules
        if let act = self.desk.asks[ask].act, let node = act.target.flatMap({ rules.index(of: $0) }) {
            rules.complete(act.effectOnNode(in: self.explorer.setting.binding.inventory), at: node, in: &self.world)
        }
    }

    // MARK: Descriptions

    private mutating func say(
        _ text: String,
        line: StepLocations.Spot? = nil,
        importance: Int,
        isBadLuck: Bool = false
    ) {
        self.lines.append(
            Trace.Line(
                at: self.now,
                line: line?.line,
                runbook: line?.runbook,
                text: text,
                isBadLuck: isBadLuck,
                importance: importance
            )
        )
    }

    private func line(of key: StepKey) -> StepLocations.Spot? {
        self.explorer.setting.properties.places[key]
    }

    private mutating func tell(_ move: Move) {
        switch move {
        case .fault(let fault, let node):
            self.say("\(self.explorer.setting.rules.name(node)) \(fault.text)", importance: 5, isBadLuck: true)
        case .progress(let progress): self.say(self.explorer.setting.rules.text(of: progress), importance: 2)
        case .resumed: self.say("the engine crashes, and the run is resumed", importance: 5, isBadLuck: true)
        case .cancelled: self.say("an operator cancels the run", importance: 5, isBadLuck: true)
        case .answer(let ask, let variant, let lie): self.tellAnswer(ask, variant, lie)
        case .began(let ask):
            if case .act(let act) = self.desk.asks[ask] {
                self.say("\(act.words) starts", line: self.line(of: act.step), importance: 4)
            }
        case .ended(let ask, let ending):
            if ending != .done, let act = self.desk.asks[ask].act {
                let isBadLuck = ![.doneBefore, .stopped, .unreachable, .neverSent, .unheard].contains(ending)
                self.say(
                    "\(act.words) \(ending.words)",
                    line: self.line(of: act.step),
                    importance: 5,
                    isBadLuck: isBadLuck
                )
            }
        case .printed(let ask, let text):
            if let act = self.desk.asks[ask].act {
                let words = "\(act.words) prints '\(self.explorer.setting.oracle.texts[text])'"
                self.say(words, line: self.line(of: act.step), importance: 4)
            }
        case .exited(let ask, let status):
            if let act = self.desk.asks[ask].act {
                let words = "\(act.words) exits with status \(status)"
                self.say(words, line: self.line(of: act.step), importance: 5, isBadLuck: !act.isDone(with: status))
            }
        case .granted: self.say("an approver approves", line: self.openLine, importance: 4)
        case .denied: self.say("an approver denies", line: self.openLine, importance: 4)
        case .told(_, let isDelivered):
            if !isDelivered {
                self.say("the notification is lost", importance: 5, isBadLuck: true)
            }
        case .timer:
            if !self.desk.machine.openGates.isEmpty {
                self.say("the approval times out", line: self.openLine, importance: 4)
            }
        case .limit: self.say("the step times out", line: self.openLine, importance: 3)
        case .deadline(let index):
            let step = self.desk.clocks.deadlines[index].step
            let whose = step.map { "the deadline of '\($0)'" } ?? "the run's deadline"
            self.say("\(whose) passes", line: step.flatMap { self.line(of: $0) }, importance: 5)
        case .settled(_, let happened):
            self.say("an operator confirms that the command \(happened ? "happened" : "did not happen")", importance: 4)
        case .started: break
        }
    }

    private var openLine: StepLocations.Spot? {
        self.desk.machine.stepsUnderWay.last.flatMap { self.line(of: $0) }
    }

    private mutating func tellAnswer(_ ask: Int, _ variant: Int, _ lie: Move.FalseReport?) {
        let (rules, oracle) = (self.explorer.setting.rules, self.explorer.setting.oracle)
        var targets: [NodeName] = []
        if case .observe(_, let nodes) = self.desk.asks[ask] {
            targets = nodes
        }
        if case .look(_, let order) = self.desk.asks[ask] {
            targets = order.targets
            let options = oracle.options(for: order.question)
            let ways = oracle.combinations(for: order.question, targets: order.targets.count)
            var rest = variant % ways
            let world = self.world
            let hasText = oracle.hasText(order.question)
            if !hasText, variant >= ways {
                self.say("partitions are being reassigned", line: self.openLine, importance: 3)
            }
            let text = variant < ways || !hasText ? "" : ", with output '\(oracle.texts[variant / ways])'"
            let words = (targets.isEmpty ? ["the result"] : targets.map(\.text)).map { name in
                defer { rest /= options }
                if let index = rules.index(of: NodeName(name)), !world[index].isCut, world[index].phase != .up,
                    order.question.isServed(by: rules.inventory.nodes[index])
                {
                    return "\(name): connection refused"
                }
                return "\(name): \(oracle.text(rest % options, for: order.question))"
            }
            if options > 1 {
                self.say(words.joined(separator: ", ") + text, line: self.openLine, importance: 3)
            }
        }
        if let lie, let index = rules.index(of: targets[lie.target]) {
            let guise = rules.guises(of: index, in: self.world)[lie.guise].text
            let text = "wrong probe result: \(targets[lie.target]) \(guise)"
            self.say(text, line: self.openLine, importance: 5, isBadLuck: true)
        }
    }

    private mutating func tell(_ note: RunNote) {
        switch note {
        case .entered(let key, let verb, _):
            self.path.append(key.stepName)
            self.entered[key] = self.now
            let importance = ["notify", "set", "finish", "choose", "pause"].contains(verb) ? 0 : 1
            self.say("\(verb) '\(key)'", line: self.line(of: key), importance: importance)
        case .left(let key, let outcome, let reason) where ![.succeeded, .skipped].contains(outcome):
            let why = reason.map { ": \($0.prefix(120))" } ?? ""
            self.say("'\(key)' \(outcome.rawValue)\(why)", line: self.line(of: key), importance: 3)
        case .left(let key, .skipped, _): self.say("'\(key)' is skipped", line: self.line(of: key), importance: 1)
        case .left, .targetEnded, .retrying, .waiting, .halted, .chose, .voteCounted, .inDoubt, .stopping, .ignored:
            break
        }
    }
}

extension RunSearchState.Ask {
    var act: Action? {
        switch self {
        case .act(let act), .running(let act, _), .inquiry(let act, _, _): act
        case .look, .observe, .gate, .notice: nil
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
        case .getsRoom(let index): "the disk of \(self.name(index)) has free space again"
        }
    }

    /// Names the leader if it is not the default one.
    fileprivate func leadership(in world: AbstractCluster) -> String {
        let leader = self.leader(world).flatMap { $0 == self.members.last(where: { world[$0].isLively }) ? nil : $0 }
        let controllers = Set(self.brokers + self.controllers).sorted().filter { world[$0].isFavoured }
        return (leader.map { "; \(self.name($0)) is the leader" } ?? "")
            + controllers.map { "; \(self.name($0)) is the controller" }.joined()
    }

    /// Scores how unhealthy the cluster is.
    ///
    /// Lost data weighs more than being down.
    func unwell(in world: AbstractCluster) -> Int {
        self.kinds.indices.reduce(0) { sum, index in
            let isLost = self.kinds[index] == .member && world[index].content < NodeState.wholeContent
            return sum + (self.description(of: index, in: world) == nil ? 0 : isLost ? 2 : 1)
        }
    }

    /// Describes the unhealthy nodes for a report.
    func trouble(in world: AbstractCluster) -> String {
        var all = self.kinds.indices.compactMap { self.description(of: $0, in: world) }
        let starting = self.kinds.indices.filter { world[$0].phase == .starting && !world[$0].isCut }
        all += starting.map { "\(self.name($0)) is starting" }
        let leaderless = self.members.filter { world[$0].isLively && world[$0].role == .looking }
        if !leaderless.isEmpty {
            let names = leaderless.map { self.name($0).text }.joined(separator: ", ")
            all.append("\(names) \(leaderless.count == 1 ? "is" : "are") running without a leader")
        }
        return all.isEmpty ? "all nodes are healthy" : all.joined(separator: "; ")
    }

    /// Returns `nil` for a healthy node.
    func description(of index: Int, in world: AbstractCluster) -> String? {
        let node = world[index]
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
        guard node.phase == .down else {
            let isIsolated = self.controllers.contains(index) && node.isIsolated
            return isIsolated ? "\(self.name(index)) is disconnected from the other controllers" : nil
        }
        guard self.kinds[index] == .member else {
            let isBehind = self.partitions.contains { $0.waits(despite: index, world) }
            return "\(self.name(index)) is down\(isBehind ? " and behind" : "")"
        }
        if !node.holdsData {
            return "\(self.name(index)) is down with an empty disk"
        }
        return "\(self.name(index)) is down\(node.content < 2 ? " and behind" : "")"
    }
}
