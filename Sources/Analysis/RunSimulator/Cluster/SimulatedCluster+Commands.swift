// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
import RunPlan
package import RunVocabulary
import RunbookSource

extension SimulatedCluster {
    /// The outcome of a command, decided when it is sent.
    package struct CommandBehavior: Hashable, Sendable {
        /// `nil` if it never ends by itself.
        package var length: Milliseconds?
        package var report: CommandReport
        /// Whether its effect is applied when it ends.
        package var happens: Bool
        /// The fields of the result that have default values, because the scenario does not give them.
        var assumedFields: Set<String> = []
    }

    /// The connect timeout.
    private static let connectLimit = Milliseconds.seconds(10)

    /// Sends a command to its host.
    package mutating func send(_ act: Action) -> CommandBehavior {
        let command = self.generator.length(in: self.durations.command)
        if case .request(let request) = act.command {
            return self.answer(request, of: act, after: command)
        }
        let place = act.target.flatMap { self.place(of: $0) }
        if let target = act.target, place.map({ self.process(at: $0).isCut }) ?? true {
            let limit = min(Self.connectLimit, act.timeout)
            let report = CommandReport(.notSent(reason: "no connection to \(target) within \(limit)"))
            return CommandBehavior(length: limit, report: report, happens: false)
        }
        let site = CommandSite(step: act.step.scenarioName(inPlanWithCleanup: self.hasCleanup), target: act.target)
        let verb = self.verb(of: act)
        let commandOverride = self.takeCommandOverride(at: site, verb: verb) { _ in true }
        func exit(_ given: Int, otherwise usual: Int, says: String) -> CommandBehavior {
            let status = act.expected == nil || commandOverride?.hasStatus == true ? given : usual
            let stdout = commandOverride?.stdout ?? ""
            let report = CommandReport(.exited(status: status), standardOutput: stdout, standardError: says)
            guard act.isDone(with: status) else {
                return CommandBehavior(length: command, report: report, happens: false)
            }
            var performance = self.perform(act, at: place, command: command)
            performance.report = report
            return performance
        }
        switch commandOverride?.kind {
        case .fails(let status, let says): return exit(status, otherwise: act.failureStatus, says: says)
        case .hangs: return CommandBehavior(length: nil, report: CommandReport(.timedOut), happens: false)
        case .doubtful:
            let reason = act.target.map { "the connection to \($0) broke" } ?? "the command's result was lost"
            return CommandBehavior(length: command, report: CommandReport(.inDoubt(reason: reason)), happens: true)
        case .succeeds(let says): return exit(0, otherwise: act.successStatus, says: says)
        case nil:
            var performance = self.perform(act, at: place, command: command)
            performance.assumedFields = Set(["stdout", "stderr", "outputs"] + (verb == nil ? ["exit_status"] : []))
            return performance
        }
    }

    /// The result that `commands` gives to the ssh probe of a step; `nil` if it gives none.
    mutating func takeProbeOutput(at site: CommandSite) -> [String: Fact]? {
        guard
            let commandOverride = self.takeCommandOverride(
                at: site,
                verb: nil,
                where: { $0.step != nil && $0.exit != nil }
            ),
            let exit = commandOverride.exit
        else {
            return nil
        }
        return [
            "answered": .bool(true), "problem": .string(""), "latency": .span(Milliseconds(5)),
            "exit_status": .int(Int64(exit.status)), "stdout": .string(commandOverride.stdout),
            "stderr": .string(exit.stderr),
        ]
    }

    /// Answers a request from the scenario's answers, or else with success.
    private mutating func answer(
        _ request: Action.Request,
        of act: Action,
        after length: Milliseconds
    ) -> CommandBehavior {
        let question = ProbeRequest.Question.http(url: request.url, port: nil, path: "")
        let answer = self.answer(of: nil, to: question)
        self.markUsed(answer?.span)
        guard !(answer?.isSilent ?? false) else {
            let matters = act.effectClass.isMutating && act.repeating != .safe
            let ending: CommandReport.Ending =
                matters ? .inDoubt(reason: "no response from \(request.url)") : .timedOut
            return CommandBehavior(length: act.timeout, report: CommandReport(ending), happens: false)
        }
        var status = request.expected.first?.lowerBound ?? 200
        var body = ""
        if case .int(let given) = answer?.facts["status"] {
            status = Int(given)
        }
        if case .string(let given) = answer?.facts["body"] {
            body = given
        }
        var report = CommandReport(.exited(status: status), standardOutput: body)
        var assumed: Set<String> = answer == nil ? ["status", "body", "json", "outputs"] : []
        if case .strings(let given) = answer?.facts["headers"] {
            report.headers = given
        } else {
            assumed.insert("headers")
        }
        return CommandBehavior(
            length: length,
            report: report,
            happens: act.isDone(with: status),
            assumedFields: assumed
        )
    }

    private mutating func perform(_ act: Action, at place: Place?, command: Milliseconds) -> CommandBehavior {
        guard let place else {
            return CommandBehavior(
                length: command,
                report: CommandReport(.exited(status: act.successStatus)),
                happens: true
            )
        }
        var length = command
        var status = act.successStatus
        let verb = self.verb(of: act) ?? act.effectClass.verb
        switch verb {
        case .stop, .restart:
            length = length + self.stopLength(of: place, isBeside: act.controlsOtherService(in: self.inventory))
            self.record([], self.writesStopped(by: act).map { [$0] } ?? [])
        case .status: status = self.process(at: place).phase == .down ? 3 : 0
        case .start, .reload, nil: break
        }
        return CommandBehavior(length: length, report: CommandReport(.exited(status: status)), happens: true)
    }

    /// The harm of taking a broker down without a quorum: it stays in every ISR, so its partitions cannot acknowledge writes.
    func writesStopped(by act: Action) -> String? {
        let verb = self.verb(of: act) ?? act.effectClass.verb
        guard verb == .restart || verb == .stop && self.usesKRaft, let missing = self.missingQuorum,
            case .broker(let index) = act.target.flatMap({ self.place(of: $0) }),
            self.group.brokers[index].process.isReachable, self.group.brokers[index].isListed,
            !act.controlsOtherService(in: self.inventory)
        else {
            return nil
        }
        let (name, count) = (self.group.brokers[index].name, self.group.partitionsInSync(on: index))
        return count == 0 ? nil : "writes to \(count.counted("partition")) fail: \(name) is stopped while \(missing)"
    }

    private mutating func stopLength(of place: Place, isBeside: Bool) -> Milliseconds {
        guard self.process(at: place).phase != .down else {
            return .zero
        }
        switch place {
        case .member: return self.generator.length(in: self.durations.stopMember)
        case .broker:
            let hangs = !isBeside && self.process(at: place).phase == .up && self.missingQuorum != nil
            return self.generator.length(in: hangs ? self.durations.stopBrokerWithoutQuorum : self.durations.stopBroker)
        case .host(let index):
            return self.isQuorumMember(host: index) ? self.generator.length(in: self.durations.stopMember) : .zero
        }
    }

    /// Applies the effect of a completed command.
    package mutating func complete(_ act: Action) {
        self.applyScript(of: act)
        self.apply(act.traffic)
        guard let place = act.target.flatMap({ self.place(of: $0) }), !act.controlsOtherService(in: self.inventory)
        else {
            return
        }
        switch self.verb(of: act) ?? act.effectClass.verb {
        case .start: self.start(place)
        case .stop: self.stop(place)
        case .restart:
            self.stop(place)
            self.start(place)
        case .status, .reload, nil:
            if act.effectClass == .wipes {
                let (hadZnodes, lost) = (self.ensemble.hasOriginalData, self.group.lost)
                let hadLog = !self.controllers.hasLostLog
                if case .host = place, self.process(at: place).phase != .down, let target = act.target {
                    self.record(["\(target) is wiped while it runs"], [])
                }
                self.wipe(place)
                if hadLog, self.controllers.hasLostLog {
                    self.record([], ["the last copy of the controllers' log is lost"])
                }
                if hadZnodes, !self.ensemble.hasOriginalData {
                    self.record([], [Ensemble.loss])
                }
                if self.group.lost > lost {
                    self.record([], ["the last copy of \(self.group.lost) partitions is lost"])
                }
            }
        }
        self.settle()
    }

    private mutating func apply(_ traffic: Action.Traffic) {
        for (nodes, isDrained) in [(traffic.drained, true), (traffic.returned, false)] {
            for node in nodes {
                guard let place = self.place(of: node), self.process(at: place).isDrained != isDrained else {
                    continue
                }
                self.change(place) { $0.isDrained = isDrained }
                let state =
                    isDrained
                    ? "drained"
                    : self.process(at: place).phase == .up ? "back in service" : "back in service, but not up"
                self.record(["\(node) is \(state)"], [])
            }
        }
    }

    /// Returns the service verb that the command matches in the inventory.
    private func verb(of act: Action) -> ServiceVerb? {
        act.services(in: self.inventory).first?.verb
    }

    /// Counts an attempt, and returns the first entry of `commands` that applies to it.
    private mutating func takeCommandOverride(
        at site: CommandSite,
        verb: ServiceVerb?,
        where isEligible: (Scenario.CommandOverride) -> Bool
    ) -> Scenario.CommandOverride? {
        guard !self.commandOverrides.isEmpty else {
            return nil
        }
        self.attempts[site, default: 0] += 1
        for (index, commandOverride) in self.commandOverrides.enumerated()
        where commandOverride.times != 0 && isEligible(commandOverride) {
            let isTarget = commandOverride.nodes.isEmpty || commandOverride.nodes.contains { $0 == site.target }
            let isVerb =
                commandOverride.verb == verb?.rawValue || commandOverride.verb == Scenario.CommandOverride.anyVerb
            let isStep = commandOverride.step.map { site.step == StepName($0.value) } ?? true
            let isAttempt = commandOverride.attempt == nil || commandOverride.attempt == self.attempts[site]
            guard isTarget, isVerb, isStep, isAttempt, self.meets(commandOverride.conditions, site.target),
                self.generator.happens(commandOverride.chance)
            else {
                continue
            }
            self.commandOverrides[index].times = commandOverride.times.map { $0 - 1 }
            self.markUsed(commandOverride.span)
            return commandOverride
        }
        return nil
    }
}

/// A step and the target of its command; the target is `nil` for a local command.
struct CommandSite: Hashable, Sendable {
    let step: StepName
    let target: NodeName?
}

extension Scenario.CommandOverride {
    package static let anyVerb = "any"

    /// The command's exit status and standard error; `nil` if it hangs or is in doubt.
    var exit: (status: Int, stderr: String)? {
        switch self.kind {
        case .succeeds(let says): (0, says)
        case .fails(let status, let says): (status, says)
        case .hangs, .doubtful: nil
        }
    }
}

extension EffectClass {
    /// The verb of a service that a command of this class amounts to.
    fileprivate var verb: ServiceVerb? {
        switch self {
        case .starts: .start
        case .stops: .stop
        case .restarts: .restart
        case .reads, .wipes, .movesData, .promotes, .fences, .changes: nil
        }
    }
}
