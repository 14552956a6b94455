// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

extension Problem: Codable {
    package init(from decoder: any Decoder) throws {
        self = try StoredProblem(from: decoder).problem
    }

    package func encode(to encoder: any Encoder) throws {
        try StoredProblem(self).encode(to: encoder)
    }
}

/// The stored format of a problem, in which all kinds share one set of fields.
private struct StoredProblem: Codable {
    struct Clock: Codable {
        var since: Instant
        var harm: Harm?
        var reported: Severity?
        var pagedHarm: Harm?
        var isUnplanned = false

        private enum CodingKeys: String, CodingKey {
            case since = "since"
            case harm = "harm"
            case reported = "reported"
            case pagedHarm = "paged_harm"
            case isUnplanned = "is_unplanned"
        }
    }

    let key: Problem.Key
    let incident: String
    let since: Instant
    let severity: Severity
    let summary: String
    let nodes: [NodeName]
    let obstacle: Problem.Obstacle?
    let unsent: Problem.UnsentNotice?
    let escalation: Severity?
    let pageID: String?
    let wasPaged: Bool?
    let runs: [RunID]
    let endedRuns: [Work.EndedRun]
    let attempt: String?
    let checkAt: Instant?
    let resolution: String?
    let recoveredAt: Instant?
    let drops: Work.Drops?
    var outage: Clock?
    var headline: String?
    var lostService: String?
    var identity: String?
    var finding: Outage.Finding?
    var isExcused: Bool?
    var symptoms: [Problem.Key]?
    var targets: [NodeName]?
    var firingSince: Instant?
    var signal: Attempt.Signal?

    init(_ problem: Problem) {
        let (pages, work) = (problem.pages, problem.work)
        (self.key, self.incident, self.since) = (problem.key, problem.incident, problem.since)
        (self.severity, self.summary, self.nodes) = (problem.severity, problem.summary, problem.nodes)
        (self.obstacle, self.unsent, self.escalation) = (problem.obstacle, pages.unsent, pages.escalation)
        (self.pageID, self.wasPaged) = (pages.id, pages.wasCritical ? true : nil)
        (self.runs, self.endedRuns, self.attempt) = (work.runs, problem.endedRuns, work.digest)
        (self.checkAt, self.resolution, self.recoveredAt) = (work.checkAt, work.resolution, work.recoveredAt)
        self.drops = work.drops
        switch problem.kind {
        case .outage(let outage): self.add(outage, countingFrom: problem.clockStart)
        case .attempt(let attempt, _):
            self.symptoms = attempt.symptoms.isEmpty ? nil : attempt.symptoms
            self.targets = attempt.targets.isEmpty ? nil : attempt.targets
            self.signal = attempt.signal
            if case .condition(let since) = attempt.trigger {
                self.firingSince = since
            }
        case .run, .daemon: break
        }
    }

    private mutating func add(_ outage: Outage, countingFrom start: Instant) {
        var clock = Clock(since: start, harm: outage.harm)
        clock.isUnplanned = outage.isUnplanned
        switch outage.report {
        case .unreported: break
        case .warned: clock.reported = .warning
        case .paged(let harm): (clock.reported, clock.pagedHarm) = (.critical, harm)
        }
        (self.outage, self.headline, self.lostService) = (clock, outage.headline, outage.lostService)
        self.isExcused = outage.isExcused ? true : nil
        switch outage.subject {
        case .node(let identity): self.identity = identity
        case .symptom(let finding): self.finding = finding
        case .blindness: break
        }
    }

    var problem: Problem {
        Problem(
            key: self.key,
            incident: self.incident,
            since: self.since,
            severity: self.severity,
            summary: self.summary,
            nodes: self.nodes,
            kind: self.kind,
            obstacle: self.obstacle,
            pages: Problem.Pages(
                unsent: self.unsent,
                escalation: self.escalation,
                id: self.pageID,
                wasCritical: self.wasPaged == true
            )
        )
    }

    private var kind: Problem.Kind {
        let work = Work(
            runs: self.runs,
            ended: self.endedRuns,
            digest: self.attempt,
            checkAt: self.checkAt,
            resolution: self.resolution,
            recoveredAt: self.recoveredAt,
            drops: self.drops
        )
        switch self.key.source {
        case .node: return .outage(self.outage(of: .node(identity: self.identity)))
        case .symptom: return .outage(self.outage(of: self.finding.map { .symptom($0) } ?? .blindness))
        case .trigger, .alert, .webhook, .schedule:
            let trigger: Attempt.Trigger =
                switch (self.signal, self.firingSince) {
                case (let signal?, _): .signal(signal)
                case (nil, let since?): .condition(since: since)
                case (nil, nil): .unknownCondition
                }
            return .attempt(Attempt(trigger, targets: self.targets ?? [], symptoms: self.symptoms ?? []), work)
        case .run: return .run(work)
        case .daemon, .freeze: return .daemon
        }
    }

    private func outage(of subject: Outage.Subject) -> Outage {
        var outage = Outage(subject: subject, headline: self.headline ?? self.summary)
        (outage.lostService, outage.failedRuns) = (self.lostService, self.endedRuns)
        let clock = self.outage ?? Clock(since: self.since)
        (outage.harm, outage.isUnplanned) = (clock.harm, clock.isUnplanned)
        if self.isExcused == true {
            outage.excuse = .active
        } else if clock.since > self.since {
            outage.excuse = .ended(clock.since)
        }
        if let harm = clock.pagedHarm {
            outage.report = .paged(harm)
        } else if clock.reported != nil {
            outage.report = .warned
        }
        return outage
    }

    private enum CodingKeys: String, CodingKey {
        case key = "key"
        case incident = "incident"
        case since = "since"
        case severity = "severity"
        case summary = "summary"
        case nodes = "nodes"
        case obstacle = "obstacle"
        case unsent = "unsent"
        case escalation = "escalation"
        case pageID = "page_id"
        case wasPaged = "was_paged"
        case runs = "runs"
        case endedRuns = "ended_runs"
        case attempt = "attempt"
        case checkAt = "check_at"
        case resolution = "resolution"
        case recoveredAt = "recovered_at"
        case drops = "drops"
        case outage = "outage"
        case headline = "headline"
        case lostService = "lost_service"
        case identity = "identity"
        case finding = "finding"
        case isExcused = "is_excused"
        case symptoms = "symptoms"
        case targets = "targets"
        case firingSince = "firing_since"
        case signal = "signal"
    }
}
