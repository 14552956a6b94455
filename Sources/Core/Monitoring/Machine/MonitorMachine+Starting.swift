// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// Applies the rules' answers to conditions that have fired.
extension MonitorMachine {
    /// The most firings of a runbook for which the rules are asked one by one.
    private static let singlyJudgedFirings = 100

    /// Acts on the first firing that is not deferred, so that one subject's cooldown does not block the others.
    mutating func evaluateFirings(_ index: Int) {
        guard self.runbooks[index].mayReviewFirings() else {
            return
        }
        let runbook = self.runbooks[index]
        guard let (firing, obstacle, onEvidence) = self.nextFiring(of: runbook) else {
            return
        }
        let isFree = obstacle?.wait == nil || self.runAlreadyHealing(runbook.name, firing) != nil
        let held = self.now.elapsed(since: firing.since).rounded
        let values = runbook.conditions.valuesText(of: firing.place)
        let reason = "the trigger has been true for \(held)\(firing.parameterText(followedBy: values))"
        if isFree {
            self.runbooks[index].spend(firing.place)
            self.holdUntil[runbook.name] = nil
        } else {
            self.runbooks[index].deferFirings()
        }
        if let run = self.runAlreadyHealing(runbook.name, firing) {
            self.decide(runbook.decision(.started, at: self.now, "\(reason); run \(run) was already started for it"))
            self.runbooks[index].started(run, for: firing.name, about: firing.subject, at: self.now)
            let key = self.problem(of: firing, of: runbook)
            if let known = self.runs.last(where: { $0.run == run }), let end = known.ended {
                self.problems.remember(run, known.outcome ?? .failed, at: end, known.remarks, in: key)
            } else {
                self.problems.attach(run, to: key, digest: nil)
            }
        } else {
            self.follow(obstacle, onEvidence, on: firing, of: runbook, reason)
        }
    }

    private typealias Judged = (
        firing: WatchedRunbook.Firing, obstacle: Rules.Obstacle?, onEvidence: RunBinding.EvidenceStart?
    )

    /// Returns the first firing that need not wait or already has a run, or else the oldest one, and records the waits before it.
    ///
    /// A mass failure causes thousands of firings, and then a wait of a whole trigger is computed only once.
    private mutating func nextFiring(of runbook: WatchedRunbook) -> Judged? {
        var waiting: [Judged] = []
        var triggerWaits: [Int: Rules.Wait] = [:]
        let firings = runbook.firings
        for firing in firings {
            if firing.run == nil, let wait = triggerWaits[firing.index] {
                self.observe(wait, of: firing, of: runbook)
                continue
            }
            let start = self.start(of: runbook, for: firing)
            let obstacle = start.obstacle()
            guard let wait = obstacle?.wait, self.runAlreadyHealing(runbook.name, firing) == nil else {
                return (firing, obstacle, start.onEvidence)
            }
            waiting.append((firing, obstacle, nil))
            self.observe(wait, of: firing, of: runbook)
            triggerWaits[firing.index] = wait.isForSubject || firings.count <= Self.singlyJudgedFirings ? nil : wait
        }
        return waiting.first
    }

    /// Gathers what the rules need to know about a firing, with its evidence.
    func start(of runbook: WatchedRunbook, for firing: WatchedRunbook.Firing) -> TriggeredStart {
        var start = self.start(of: runbook, TriggeredStart.Cause(firing))
        start.cause.evidence = start.evidence(for: firing)
        return start
    }

    private mutating func observe(_ wait: Rules.Wait, of firing: WatchedRunbook.Firing, of runbook: WatchedRunbook) {
        let key = self.problem(of: firing, of: runbook)
        // A repair of the whole cluster that is under way answers its runbook's other triggers too.
        let isUnderWay =
            key.subject.isEmpty
            && self.problems.keys(of: .trigger).contains {
                $0.runbook == key.runbook && $0.subject.isEmpty && self.problems.open[$0]?.work.runs.isEmpty == false
            }
        guard !wait.isAnnounced, !isUnderWay, !self.isSilenced(key), !self.isExcused(key, of: runbook) else {
            return self.problems.obstruct(key, .delayed, wait.reason)
        }
        guard self.problems.wait(key, because: wait.reason, isForRun: wait.end == .soon, hasKnownEnd: wait.time != nil),
            let problem = self.problems.open[key]
        else {
            return
        }
        let summary = self.summary(of: firing, of: runbook) ?? problem.summary
        let start = self.facts(ofStartFor: key, runbook, summary)
        let down = runbook.scope.filter { self.health(of: $0) == .down }
        self.problems.record(
            .startWaits(start, reason: wait.reason, isBrief: self.isBrief(wait)),
            of: key,
            naming: down
        )
    }

    /// Records that a problem gets no run.
    mutating func refuse(_ key: Problem.Key, of runbook: WatchedRunbook, _ reason: String, _ why: String) {
        self.problems.obstruct(key, .refused, why)
        self.problems.record(.startRefused(self.facts(ofStartFor: key, runbook, reason), reason: why), of: key)
    }

    private mutating func follow(
        _ obstacle: Rules.Obstacle?,
        _ onEvidence: RunBinding.EvidenceStart?,
        on firing: WatchedRunbook.Firing,
        of runbook: WatchedRunbook,
        _ reason: String
    ) {
        let parameters = runbook.parameters.merging(firing.parameters) { $1 }
        let summary = self.summary(of: firing, of: runbook) ?? reason
        switch obstacle?.answer {
        case nil, .pass, .named:
            _ = self.launch(runbook, parameters, for: .condition(firing), asking: nil, onEvidence: onEvidence, reason)
        case .ask: _ = self.launch(runbook, parameters, for: .condition(firing), asking: obstacle, reason)
        case .refuse where obstacle?.rule is Rules.Observation:
            self.decide(
                runbook.decision(
                    .observed,
                    at: self.now,
                    "\(reason); \(Decision.observationText)"
                )
            )
            let remedy = self.start(of: runbook, TriggeredStart.Cause(firing)).manualRepair
            self.reportPlannedRun(
                for: self.problem(of: firing, of: runbook),
                runbook,
                parameters,
                summary,
                remedy: remedy
            )
        case .refuse(let why):
            self.decide(runbook.decision(.refused, at: self.now, "\(reason); \(why)"), by: obstacle)
            self.refuse(self.problem(of: firing, of: runbook), of: runbook, summary, why)
        case .wait(let wait):
            self.holdUntil[runbook.name] = wait.time
            self.decide(runbook.decision(.held, at: self.now, "\(reason); \(wait.reason)"), by: obstacle)
        }
    }

    enum Requester {
        case condition(WatchedRunbook.Firing)
        case alert(AlertQueue.Waiting)
    }

    /// Requests a start, unless it needs approval and no approvers are configured.
    mutating func launch(
        _ runbook: WatchedRunbook,
        _ parameters: [String: Fact],
        for asker: Requester,
        asking question: Rules.Obstacle?,
        onEvidence: RunBinding.EvidenceStart? = nil,
        _ reason: String
    ) -> Bool {
        let why = question?.reason
        let start =
            switch asker {
            case .condition(let firing): question.map { _ in self.start(of: runbook, for: firing) }
            case .alert(let waiting): question.map { _ in self.start(of: runbook, TriggeredStart.Cause(waiting)) }
            }
        let asked = start.flatMap { start in question.map { OpenQuestion($0, about: start) } }
        let (subject, waiting, condition): (String?, AlertQueue.Waiting?, String?) =
            switch asker {
            case .condition(let firing): (firing.subject, nil, firing.name)
            case .alert(let waiting): (waiting.concern, waiting, nil)
            }
        let key =
            switch asker {
            case .condition(let firing): self.problem(of: firing, of: runbook, startsRun: true)
            case .alert(let waiting):
                self.problem(of: waiting, startsRun: why == nil || !self.settings.entryApprovers.isEmpty)
            }
        var plan = runbook.plan
        if let why {
            var summary = reason
            if case .condition(let firing) = asker {
                summary = self.summary(of: firing, of: runbook) ?? self.problems.open[key]?.summary ?? reason
            }
            guard !self.settings.entryApprovers.isEmpty else {
                let obstacle =
                    "the start needs approval (\(why)), but no approver is configured; add 'watch: { ask: { "
                    + "from: [role:on_call] } }'\(start?.manualRepair ?? "")"
                self.decide(runbook.decision(.refused, at: self.now, "\(reason); \(obstacle)"))
                self.refuse(key, of: runbook, summary, obstacle)
                return false
            }
            let failing = self.problems.open[key]?.nodes ?? []
            let suspects =
                failing.isEmpty || plan.isForMassFailure
                ? self.nodes.all(.withFinding).intersection(runbook.scope).union(failing).sorted() : failing
            let troubles = self.troubles(of: runbook)
            let question = StartQuestion(
                runbook: runbook.name,
                situation: waiting == nil && !failing.isEmpty && !troubles.isEmpty
                    ? troubles : "\(troubles)Trigger: \(summary)",
                causes: self.nodes.causes(among: suspects),
                objection: asked?.reasons
            )
            // The number of nodes that will be down at approval time is not known yet.
            plan = (plan.isForMassFailure ? plan.oneAtATime : plan).asking(
                self.settings.entryApprovers,
                for: self.settings.approvalTimeout,
                notifying: self.settings.channels,
                because: question.text
            )
        }
        self.problems.expectRun(for: [key])
        self.starting[Start(runbook: runbook.name, subject: subject)] = Beginning(
            problems: [key],
            digest: Work.digest(runbook.name, parameters),
            condition: condition,
            parameters: parameters,
            locks: runbook.locks(given: parameters, in: self.inventory).map(\.name),
            question: asked,
            alert: waiting?.accepted,
            isJob: waiting?.trigger.isJob == true
        )
        let need = why.map { "; approval is needed first because \($0)" } ?? ""
        self.decide(runbook.decision(.started, at: self.now, reason + need), by: question)
        var launch = Launch(
            plan: plan,
            parameters: parameters,
            reason: reason,
            alert: waiting?.accepted.number == AcceptedAlert.unstored ? nil : waiting?.accepted,
            subject: subject,
            incident: self.problems.open[key]?.incident
        )
        launch.headline = self.problems.headline(of: key, with: asked?.covered ?? [], self.sightings)
        launch.onEvidence = onEvidence
        launch.isJob = waiting?.trigger.isJob == true
        let origin: Rules.Origin = waiting?.trigger.kind == .cron ? .job : .repair
        launch.leftOut = self.start(of: runbook, TriggeredStart.Cause(origin, given: parameters)).leftOut
        if case .condition(let firing) = asker {
            launch.startReasons = asked?.reasons
            launch.triggerFacts = runbook.conditions.facts(of: firing.place)
        }
        self.effects.append(.start(launch))
        return true
    }

    /// Describes a firing for a notification by the state of the nodes, without the condition's expression.
    ///
    /// Returns `nil` if no node is down, because only the expression can explain the firing then.
    func summary(of firing: WatchedRunbook.Firing, of runbook: WatchedRunbook) -> String? {
        guard runbook.scope.contains(where: { self.health(of: $0) == .down }) else {
            return nil
        }
        let groups = Dictionary(grouping: runbook.scope) { self.inventory[$0]?.roles.first ?? "other" }
        let counts = groups.sorted { $0.key < $1.key }.map { role, nodes in
            let serving = nodes.count { self.health(of: $0) == .up }
            return "\(serving) of \(nodes.count.counted(groups.count == 1 ? "node" : "\(role) node"))"
        }
        return "active for \(self.now.elapsed(since: firing.since).rounded)\(firing.parameterText); "
            + "\(counts.joined(separator: ", ")) serving"
    }

    /// Describes the runbook's down nodes and its unknown nodes, in one sentence each.
    ///
    /// Empty if all are serving.
    func troubles(of runbook: WatchedRunbook) -> String {
        self.nodes.troubles(among: runbook.scope)
    }
}
