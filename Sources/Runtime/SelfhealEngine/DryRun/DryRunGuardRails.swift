// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import WatchSettings

/// Applies the live engine's guard rails to the actions of a dry run.
struct DryRunGuardRails {
    enum Verdict: Equatable {
        case admitted
        /// No rule refuses it now, but the rules that need probes depend on what the earlier commands would have done.
        case undetermined
        case refused(String)
        /// A person would have to agree; the text follows "would".
        case asks(String)
    }

    private var admission: Admission
    private var records: NodeClaims
    private let freezes: Freezes

    private let clusters: RunClusters
    private let probes: AdmissionProbes
    private let dependents: DependentUnits
    /// The fixed current time, so that a node that the dry run would have stopped stays unavailable.
    private let now: Instant
    private let settings: MonitorSettings
    /// The answer of the rules to the latest action that they did not admit.
    private(set) var lastObstacle: Rules.Obstacle?
    private var hasTakenDown = false
    private var hasRestarted = false
    /// Whether a change of a node was not counted against the blast-radius limits.
    private var hasOmitted = false
    /// Whether the probes could now show fewer nodes than the real run would find.
    private var hasStarted = false

    init(_ binding: RunBinding, _ store: StoreState, probes: AdmissionProbes, now: Instant) async {
        let (configuration, watch) = (store.configuration, store.configuration.watch)
        self.admission = Admission(
            binding,
            isUnattended: binding.isJob == true,
            panicThreshold: watch.panicThreshold
        )
        self.settings = watch
        self.admission.nodesElsewhere = Set(configuration.nodes(outside: binding.inventory).map(\.name))
        self.admission.pair = configuration.mirroredPair(for: binding)
        self.freezes = await store.freezes()
        self.records = await store.nodeRecords()
        self.clusters = RunClusters(of: binding)
        self.probes = probes
        self.dependents = DependentUnits(binding: binding, probes: probes.runner)
        self.now = now
        if let window = self.admission.limits(watch.touch).together?.window {
            self.records.add(await store.lastChanges(within: window, before: now))
        }
    }

    /// The reason that the holds of others would keep the run from starting, or `nil`.
    var refusalToStart: String? {
        RunStart(self.admission.holdRules, under: self.records.holds(at: self.now), at: self.now).obstacle?.reason
    }

    /// The nodes that a scheduled run would leave out now, because they were stopped on purpose.
    var stoppedTargets: [NodeName] {
        self.admission.holdRules.binding.stoppedTargets(under: self.records.holds(at: self.now), at: self.now)
    }

    /// The answer of the rules to a due time now.
    var obstacleToSchedule: Rules.Obstacle? {
        Rules.forecast(
            ofSchedule: self.admission.holdRules.binding,
            self.settings,
            zones: SystemZones.book(for: [], self.settings),
            freeze: self.freezes.freeze(of: self.clusters.homes),
            holds: self.records.holds(at: self.now),
            at: self.now
        )
    }

    /// Records that the run would have waited or checked, so that the nodes that it restarted may be back.
    mutating func assumeRecovery() {
        self.hasStarted = self.hasStarted || self.hasRestarted
    }

    /// Records a change whose targets are not known, such as a manual step.
    mutating func assumeUnknownChange() {
        self.hasStarted = true
    }

    /// Checks an action against the guard rails and, unless it is refused, assumes that it was executed.
    ///
    /// An action that is not certain to run does not count against later ones, which may be on another side of its branch.
    mutating func judge(_ act: Action, isCertain: Bool) async -> Verdict {
        guard act.effectClass.isMutating else {
            return .admitted
        }
        let isKnown = act.target?.isPlaceholder != true
        let links = LinkedData(inventory: self.admission.inventory, probes: self.probes.runner)
        var act = await self.dependents.completing(links.completing(act))
        act.consent = Action.Consent(isMissing: false)
        var rails = self
        let verdict = isKnown ? await rails.admit(act) : .undetermined
        if isCertain, isKnown {
            self = rails
            return verdict == .admitted && self.hasOmitted && act.target != nil && self.settings.touch.text != nil
                ? .undetermined : verdict
        }
        self.lastObstacle = rails.lastObstacle
        self.hasOmitted = self.hasOmitted || act.target != nil
        self.hasTakenDown = self.hasTakenDown || act.effectClass.takesDown
        self.hasStarted = self.hasStarted || act.effectClass == .starts || act.effectClass == .restarts
        return verdict
    }

    private mutating func admit(_ act: Action) async -> Verdict {
        var ticket = self.records.announce(act, in: self.admission.inventory, at: self.now)
        let checks = self.admission.checks(for: act, records: self.records)
        // After an assumed start the probes would show too few nodes, and could cause a refusal that the real run would
        // not meet.
        let observations = self.hasStarted ? nil : await self.probes.run(checks)
        let evidence = Admission.Evidence(now: self.now, limits: self.settings.touch, observations: observations)
        let homes = self.clusters.homes(changedBy: act, in: self.admission.inventory)
        // A freeze only delays the command, so the other rules still judge it.
        let pause = self.freezes.freeze(of: homes).map { "wait for '\($0.remedy)' (\($0.text))" }

        let refusal = self.admission.admit(&ticket, given: evidence, records: &self.records)
        if refusal?.isQuestion == true {
            self.admission.count(&ticket, at: self.now, records: &self.records)
        }
        self.admission.finish(ticket, wasSent: refusal?.isQuestion ?? true, at: self.now, records: &self.records)
        if let refusal, !refusal.isQuestion {
            self.lastObstacle = refusal
            return .refused(DependentUnits.explaining(refusal.reason, of: act))
        }
        self.records.endDrains(of: Set(act.traffic.returned), before: self.now)
        let isDetermined = checks.isEmpty || !self.hasTakenDown && !self.hasStarted
        self.hasTakenDown = self.hasTakenDown || act.effectClass.takesDown
        self.hasStarted = self.hasStarted || act.effectClass == .starts
        self.hasRestarted = self.hasRestarted || act.effectClass == .restarts
        return (refusal?.forecast ?? pause).map { .asks($0) } ?? (isDetermined ? .admitted : .undetermined)
    }
}
