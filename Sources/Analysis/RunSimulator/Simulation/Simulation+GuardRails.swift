// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunPlan
import RunVocabulary

/// The live engine's guard rails, applied to the simulated cluster. Their probes take no simulated time.
extension Simulation {
    /// The guard rails of a run that is about to start.
    func makeAdmission(for binding: RunBinding) -> Admission {
        // Without a simulated daemon there is no entry gate, so a mass-failure runbook is simulated as if it had been
        // approved.
        let isAgreed = binding.plan.isForMassFailure && (self.watch == nil || binding.plan.hasEntryGate)
        var admission = Admission(
            binding,
            isUnattended: self.scenario.start == .onTrigger && !isAgreed,
            panicThreshold: (self.scenario.watch ?? Scenario.Watch()).panicThreshold
        )
        if binding.onEvidence != nil {
            admission.holdRules = HoldRules(binding, isTriggered: true)
        }
        return admission
    }

    /// The scenario's freeze, once it has begun.
    var freeze: Freeze? {
        let since = self.scenario.guardRails.freezeAt.map { Instant(milliseconds: $0.count) }
        return since.flatMap {
            $0 <= self.now ? Freeze(by: "an operator", because: "set by the scenario", since: $0) : nil
        }
    }

    /// Announces an action, and returns its ticket with the reason why it is refused, if it is.
    mutating func admit(_ act: Action) -> (ticket: NodeClaims.Ticket, refusal: String?) {
        var ticket = self.records.announce(act, in: self.clusterState.inventory, at: self.now)
        guard self.scenario.guardRails.areApplied else {
            return (ticket, nil)
        }
        guard var admission = self.admission.take() else {
            preconditionFailure("only a run that has started sends actions")
        }
        defer { self.admission = admission }
        var evidence = Admission.Evidence(
            now: self.now,
            limits: self.scenario.guardRails.limits,
            observations: self.observations(admission.checks(for: act, records: self.records))
        )
        evidence.freeze = self.freeze?.refusal
        evidence.connectivityProblem = self.watch?.machine.connectivityProblem
        let refusal = admission.admit(&ticket, given: evidence, records: &self.records)?.reason
        return (ticket, refusal)
    }

    mutating func release(_ ticket: NodeClaims.Ticket, wasSent: Bool) {
        var records = self.records
        let now = self.now
        self.admission?.finish(ticket, wasSent: wasSent, at: now, records: &records)
        self.records = records
    }

    private mutating func observations(_ checks: Admission.Checks) -> Admission.Observations {
        var observations = Admission.Observations()
        for (role, voters) in checks.voters {
            observations.voters[role] = role.voterQuestion.map { self.reports($0, of: voters) }
        }
        if let node = checks.assessed {
            observations.assessment = self.clusterState.assessment
            for question in ProbeRequest.Question.kafka([.assessment]).assessedProbes {
                self.clusterState.markAnswerUsed(of: node, to: question)
            }
        }
        observations.ports = self.reports(Admission.Checks.portProbe, of: checks.ports)
        observations.monitored = checks.monitored.map {
            ProbeReport(target: $0, facts: self.clusterState.observedFacts(of: $0))
        }
        for broker in checks.brokers {
            observations.partitionsKept[broker] = self.clusterState.partitionsKept(by: broker)
            self.clusterState.receive(.kafka([.metadata, .replication]), at: broker)
        }
        return observations
    }

    func reports(_ question: ProbeRequest.Question, of nodes: [NodeName]) -> [ProbeReport] {
        nodes.map { ProbeReport(target: $0, facts: self.clusterState.facts(of: $0, asking: question)) }
    }
}
