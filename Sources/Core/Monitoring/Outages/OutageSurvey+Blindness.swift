// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// One monitor that cannot read one node.
struct BlindMonitor {
    let node: NodeName
    let monitor: NodeMonitor
    let since: Instant
    /// The probe's latest words, or `nil` if only a previous daemon has seen the failure.
    let words: String?
}

extension [BlindMonitor] {
    var nodes: [NodeName] { Set(self.map(\.node)).sorted() }

    var headline: String {
        let names = Set(self.map { "'\($0.monitor.title)'" }).sorted()
        return
            "the monitor\(names.count == 1 ? "" : "s") \(names.prefix(5).joined(separator: ", ")) cannot read \(self.nodes.abbreviatedList)"
    }
}

/// Finds one outage for each cause that blinds monitors, with the deadline of what they would have detected.
extension OutageSurvey {
    /// The number of causes with an outage of their own; later ones share one.
    private static let causeLimit = 20

    /// The blind monitors by their outage, those that failed first at the front.
    var blindMonitors: [Problem.Key: [BlindMonitor]] {
        var found: [(cause: String, blind: BlindMonitor)] = []
        for node in self.nodes.all(.blind).sorted().compactMap({ self.inventory[$0] }) {
            let record = self.nodes[node.name]
            for monitor in node.scheduledMonitors {
                guard let blindness = record.stored.blindness[monitor.name], let cause = blindness.cause else {
                    continue
                }
                let words: String? = if case .blind(let words) = record.sight(of: monitor.name) { words } else { nil }
                found.append(
                    (cause, BlindMonitor(node: node.name, monitor: monitor, since: blindness.since, words: words))
                )
            }
        }
        var groups: [Problem.Key: [BlindMonitor]] = [:]
        for (cause, blind) in found.sorted(by: { $0.blind.since < $1.blind.since }) {
            let key = Problem.Key(blindedBy: cause)
            let hasRoom = groups[key] != nil || groups.count < Self.causeLimit
            groups[hasRoom ? key : Problem.Key(blindedBy: "other causes"), default: []].append(blind)
        }
        return groups
    }

    /// The worst that a blind monitor would have detected, the mildest first.
    private enum Stake: Comparable {
        case noPage
        case outage
        case lostService
    }

    func sighting(of monitors: [BlindMonitor], _ problem: Problem) -> Sighting? {
        var sighting = Sighting(harm: .degraded, since: problem.since, headline: monitors.headline, severity: .warning)
        let (shared, losses) = (
            self.symptomsSeenForCluster, self.losses(around: monitors.nodes, countingUnreadable: true)
        )
        var (stakes, excuses): ([Stake], [String]) = ([], [])
        var lostSince = Soonest()
        // A node that has failed since then has its own outage.
        for blind in monitors where blind.words != nil && !self.nodes[blind.node].stored.hasOutage {
            let loss = blind.monitor.symptoms == nil ? self.loss(of: blind.node, losses) : nil
            if let work = self.nodes[blind.node].excuse(
                ofFailureSince: blind.since,
                losingQuorum: loss?.isQuorum == true,
                at: self.now
            ) {
                excuses.append(work.text)
            } else {
                stakes.append(self.stake(of: blind, hidesLoss: loss != nil, besides: shared))
                if stakes.last == .lostService {
                    lostSince.add([blind.since, loss?.since].compactMap { $0 }.max())
                }
            }
        }
        if let since = lostSince.moment {
            sighting.since = since
        }
        sighting.mayHideLoss = self.nodes.count(.unprobed) > 0 || monitors.contains { $0.words == nil }
        switch stakes.max() {
        case nil where monitors.contains { $0.words == nil }: return nil
        case nil: (sighting.harm, sighting.excuse) = (nil, excuses.first)
        case .noPage: sighting.deadline = .never
        case .outage: break
        case .lostService: (sighting.harm, sighting.severity) = (.lostService, .critical)
        }
        return sighting
    }

    private func stake(of blind: BlindMonitor, hidesLoss: Bool, besides shared: Set<String>) -> Stake {
        guard let symptoms = blind.monitor.symptoms?.map(\.name) else {
            // Only a probe of the same kind observes the same thing: an open port does not show that a server works.
            let isObserved = self.inventory[blind.node]?.allMonitors.contains {
                $0.probe.method == blind.monitor.probe.method && self.nodes[blind.node].health.state(by: $0.name) == .up
            }
            return if isObserved == true { .noPage } else if hidesLoss { .lostService } else { .outage }
        }
        let unobserved = symptoms.filter { !shared.contains($0) }
        if unobserved.contains(where: self.settings.lostService.contains) {
            return .lostService
        }
        let urgent = self.runbooks.lazy.filter { $0.plan.severity == .critical && $0.scope.contains(blind.node) }
        let wouldPage = unobserved.contains { symptom in
            self.settings.isFault(symptom)
                || urgent.contains { $0.plan.triggers.contains { $0.reads(symptom: symptom) } }
        }
        return wouldPage ? .outage : .noPage
    }

    /// The symptoms of lost service that some node still shows for all; a canary tests only its own broker's listener.
    private var symptomsSeenForCluster: Set<String> {
        var seen: Set<String> = []
        for node in self.inventory.nodes {
            for monitor in node.symptomMonitors ?? [] where monitor.probe.method != ProbeDescriptor.kafkaCanary.name {
                if let symptoms = monitor.symptoms,
                    [.clear, .fault].contains(self.nodes[node.name].sight(of: monitor.name))
                {
                    seen.formUnion(symptoms.map(\.name).filter(self.settings.lostService.contains))
                }
            }
        }
        return seen
    }

    /// Whether a monitor that a runbook's triggers read has an outage of its own, or asks for what the cluster does not offer.
    func explainsUnknownTriggers(of runbook: WatchedRunbook) -> Bool {
        runbook.scope.lazy.compactMap { self.inventory[$0] }.contains { node in
            let record = self.nodes[node.name]
            if record.unofferedSymptoms.contains(where: { name in
                runbook.plan.triggers.contains { $0.reads(symptom: name) }
            }) {
                return true
            }
            return node.scheduledMonitors.contains { monitor in
                guard record.stored.blindness[monitor.name] != nil || record.sight(of: monitor.name) == .notOffered
                else { return false }
                let isRead = monitor.symptoms?.contains { symptom in
                    runbook.plan.triggers.contains { $0.reads(symptom: symptom.name) }
                }
                return isRead != false
            }
        }
    }
}
