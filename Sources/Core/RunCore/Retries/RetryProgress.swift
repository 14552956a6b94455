// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The position of a retry in the earlier run's work.
///
/// A retry goes on without asking only while it matches the earlier run. It *passes* each earlier command: it skips it,
/// sends it again, or leaves it out because a fresh condition leads elsewhere.
struct RetryProgress: Hashable, Sendable {
    /// A stop or fence of the earlier run that the retry has passed without sending it.
    struct Stop: Hashable, Sendable {
        enum Kind: Hashable, Sendable {
            /// The earlier run started the node again.
            case ended
            case leftOut
            /// The node was seen to be stopped.
            case observed
        }

        let index: Int
        let kind: Kind
    }

    private struct Sent: Hashable, Sendable {
        let lane: WorkLog.Lane
        /// The earlier commands from this index on followed it.
        let position: Int
    }

    let trace: EarlierWork.Trace
    let dependence: Dependence
    let entered: Set<String>
    /// The steps of the retry's plan, by `stepPath`.
    let steps: [String: StateID]
    /// The earlier changes in the order of execution; only an operator's answer alters one.
    private(set) var commands: [EarlierWork.Command]
    /// The iterations and calls that are skipped or repeated as a whole; none is inside another.
    private(set) var finished: Set<String>
    /// The time at which each command was passed, by index; a retry succeeds only if all others may be skipped.
    private(set) var passed: [Int: Int] = [:]
    /// The stops that no start has followed yet; no other change is sent inside one without an observation.
    private(set) var stops: [Stop] = []
    /// The changes that the retry has decided to send; no command that depends on one is skipped without a question.
    private var sent: [Sent] = []
    private var skipped: [Int] = []
    private var leftOut: [Int] = []
    /// The number of earlier commands up to the last one that was skipped or sent.
    private var position = 0
    private let indices: [WorkLog.Lane: Int]
    /// The commands whose step has another command now.
    var replaced: Set<Int> = []
    /// The work that the earlier run's decisions did not include, with the difference that leads to it.
    var unexpected: [WorkLog.Lane: String] = [:]
    /// The places of the steps that the earlier run's decisions included, and the retry's do not.
    var bypassed: Set<String> = []
    /// The values that the variables have with the earlier readings, by list.
    var variables: [String: NamedValues] = [:]
    /// The earlier value of `run.id`, for as long as work that is named after it may be skipped.
    private(set) var runID: RunID?
    var questions: RetryQuestions
    /// `nil` unless the retry is only being previewed.
    var forecast: RetryForecast.State?

    init(_ work: EarlierWork, in binding: RunBinding) {
        let trace = work.trace ?? EarlierWork.Trace()
        (self.trace, self.runID) = (trace, trace.runID)
        self.dependence = Dependence(in: binding)
        self.questions = RetryQuestions(in: binding)
        self.entered = Set(trace.entered)
        self.steps = Dictionary(binding.plan.stepPaths.map { ($0.path, $0.id) }) { first, _ in first }
        self.commands = work.commands
        self.finished = Set(work.finished)
        self.indices = Dictionary(work.commands.enumerated().map { ($1.lane, $0) }) { $1 }
    }

    // MARK: Queries

    func index(of lane: WorkLog.Lane) -> Int? {
        self.indices[lane]
    }

    func indices(within place: String) -> [Int] {
        self.commands.indices.filter { self.commands[$0].place.isWithin(place) }
    }

    /// Whether an edit has removed or renamed a command's step, or the finished iteration or call around it.
    func isRemoved(_ index: Int) -> Bool {
        let place = self.commands[index].place
        return self.steps[(place.enclosingPlaces.first(where: self.finished.contains) ?? place).stepPath] == nil
    }

    func hasSent(_ lane: WorkLog.Lane) -> Bool {
        self.sent.last { $0.lane == lane } != nil
    }

    /// Returns the reasons that a completed command is not in the prefix that the retry skips.
    ///
    /// An answer about one cause must not hide another.
    func doubts(about index: Int, isReached: Bool = true) -> [RetryReason] {
        let (command, order) = (self.commands[index], self.doubtOfOrder(about: index, isReached: isReached))
        // After a new drain, an operator who skips the installation may still need the return to service.
        let step = (command.place.enclosingPlaces.first(where: self.finished.contains) ?? command.place).stepPath
        let reasons = command.doubts.map { RetryReason($0) } + (order.map { [RetryReason($0, step: step)] } ?? [])
        return reasons.filter { !self.questions.causes.isDismissed($0, isRepeat: true) }
    }

    private func doubtOfOrder(about index: Int, isReached: Bool) -> String? {
        let command = self.commands[index]
        let before = self.sent.first {
            (isReached || $0.position <= index) && self.dependence.links($0.lane, command.lane)
        }
        if let before {
            return "it follows \(before.lane.text), which this run sends"
        }
        guard isReached, index < self.position else {
            return nil
        }
        let later = self.skipped.last { $0 > index && self.dependence.links(self.commands[$0].lane, command.lane) }
        return later.map { "it ran before \(self.commands[$0].lane.text), and now follows it" }
    }

    /// Returns the reason that the retry cannot leave out a command without asking, or `nil`.
    func obstacle(toLeavingOut index: Int) -> String? {
        let command = self.commands[index]
        let reason: String? =
            switch command.place.isInside(anyOf: self.finished) ? .done : command.state {
            case .failed: "it failed in run \(command.run)"
            case .unverified: "its 'verify' failed in run \(command.run)"
            case .undone: self.commands.contains(where: \.state.isCompleted) ? "it was undone" : nil
            case .cleanedUp, .repeated: nil
            case .done, .mustHold: self.doubts(about: index, isReached: false).first?.text
            }
        return reason.map { "\(command.lane.text) (\($0))" }
    }

    /// The first command that the retry has not reached and cannot do without.
    var unfinishedWork: String? {
        self.commands.indices.lazy.filter { self.passed[$0] == nil }.compactMap(self.obstacle).first
    }

    /// Returns the last completed command that a lane depends on and that the retry has not sent.
    func skippedWork(before lane: WorkLog.Lane) -> EarlierWork.Command? {
        (self.leftOut + self.skipped).reversed().lazy.map { self.commands[$0] }.first {
            $0.state.isCompleted && self.dependence.links($0.lane, lane)
        }
    }

    /// Returns the stops inside which a command runs: those of its own node, or else all that it depends on.
    func stops(around command: EarlierWork.Command) -> [Stop] {
        let own = self.stops.filter { self.commands[$0.index].target == command.target }
        guard own.isEmpty else {
            return own
        }
        return self.stops.filter { stop in
            self.dependence.links(self.commands[stop.index].lane, command.lane)
                && (stop.kind != .leftOut || self.commands[stop.index].encloses(command, ended: self.trace.ended))
        }
    }

    // MARK: Passing commands

    mutating func send(_ command: EarlierWork.Command, at time: Int) {
        let index = self.indices[command.lane]
        self.sent.append(Sent(lane: command.lane, position: index ?? self.position))
        self.stops.removeAll { [commands] in command.replaces(stop: commands[$0.index]) }
        // From here on the node is in the hands of this run, whose commands may start it without declaring that.
        self.stops.removeAll { [commands] in $0.kind == .observed && commands[$0.index].target == command.target }
        if let index {
            // A backup that is made again must not meet the earlier one under its name.
            if self.commands[index].hasRunID == true, self.commands[index].state != .failed,
                !(self.skipped + self.leftOut).contains(where: { self.commands[$0].hasRunID == true })
            {
                self.runID = nil
            }
            self.passed[index] = time
            self.position = max(self.position, index + 1)
        }
    }

    /// Skips a command; `stop` applies if it is a stop or a fence, and is `nil` if its own `verify` has passed.
    mutating func skip(_ index: Int, stop: Stop.Kind?, at time: Int) {
        self.pass(index, stop: stop, at: time)
        self.skipped.append(index)
        self.position = max(self.position, index + 1)
    }

    mutating func leaveOut(_ index: Int, at time: Int) {
        self.pass(index, stop: .leftOut, at: time)
        self.leftOut.append(index)
        if !self.commands[index].state.isCompleted, !self.commands[index].place.isInside(anyOf: self.finished) {
            self.commands[index].state = .repeated
        }
    }

    /// Lets all commands of a finished iteration or call be sent again.
    mutating func reopen(_ block: String) {
        self.finished.remove(block)
        for index in self.indices(within: block) {
            (self.commands[index].state, self.commands[index].doubt) = (.repeated, nil)
        }
    }

    private mutating func pass(_ index: Int, stop kind: Stop.Kind?, at time: Int) {
        let command = self.commands[index]
        self.passed[index] = time
        self.commands[index].doubt = nil
        self.stops.removeAll { [commands] in command.replaces(stop: commands[$0.index]) }
        if let kind, command.isStop, command.state.isCompleted || !command.place.isInside(anyOf: self.finished) {
            self.stops.append(Stop(index: index, kind: kind))
        }
    }
}

extension EarlierWork.Command {
    var lane: WorkLog.Lane {
        WorkLog.Lane(place: self.place, target: self.target)
    }

    var isStop: Bool {
        self.effect == .stops || self.effect == .fences
    }

    /// Whether a later command relies on this stop, given the calls that have ended.
    ///
    /// A call that ends with its node stopped had that purpose, as when a failover stops the mirror. After such a call, only
    /// the work on that node or on data relies on the stop.
    func encloses(_ later: Self, ended: [String]) -> Bool {
        later.target == self.target || later.effect.endangersData
            || !self.place.enclosingPlaces.contains {
                !$0.hasSuffix("]") && ended.contains($0) && !later.place.isWithin($0)
            }
    }

    /// Whether it starts the service that a stop took down.
    func ends(stop: Self) -> Bool {
        (self.effect == .starts || self.effect == .restarts) && self.concernsService(of: stop)
    }

    /// Whether it ends or repeats a stop.
    func replaces(stop: Self) -> Bool {
        self.ends(stop: stop) || self.effect == stop.effect && self.concernsService(of: stop)
    }

    private func concernsService(of other: Self) -> Bool {
        self.target == other.target && (self.service == nil || other.service == nil || self.service == other.service)
    }
}
