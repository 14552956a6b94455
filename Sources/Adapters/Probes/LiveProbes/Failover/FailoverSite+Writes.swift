// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import ProbeKafka
import Probes
import RunPlan
import RunVocabulary

/// Finds out whether clients still write to a cluster that has been fenced.
extension FailoverSite {
    /// A surplus beside a running mirror counts only at the second comparison.
    private static let comparisons = 2
    private static let comparisonPause = Milliseconds.seconds(5)

    /// Returns the fields of the probe with `purpose: writes`.
    func writes(to cluster: String) async -> [String: Fact] {
        guard let brokers = try? self.brokers(of: cluster).map(\.name) else {
            return ProbeDescriptor.writes()
        }
        let isPrimary = (try? self.brokers(of: self.settings.primary).map(\.name)) == brokers
        let forward = Direction(from: self.settings.primary, to: self.settings.secondary, self.settings)
        var hasAnswered = false
        do {
            _ = try await self.connect(to: cluster, prefersOpenPort: true)
            hasAnswered = true
            let topics = try await self.writtenTopics(
                ofTargetOf: isPrimary ? forward.reversed : forward,
                named: cluster
            )
            let span = Self.comparisonPause * Self.comparisons
            return ProbeDescriptor.writes(
                to: topics.sorted().map(\.printable),
                topics.isEmpty ? "It took no write in \(span)" : "These topics still grow: \(topics.shortList)"
            )
        } catch {
            let problem = error as? FailoverProblem
            return ProbeDescriptor.writes(
                "Its writes were not measured: \(problem?.message ?? "\(error)")",
                isUnknown: hasAnswered || problem?.cause?.isUnreachable != true
            )
        }
    }

    private func writtenTopics(ofTargetOf direction: Direction, named cluster: String) async throws -> Set<String> {
        var (site, written) = (self, Set<String>())
        var previous: [String: PassiveTopic] = [:]
        let active = (try? await self.active()) ?? self.settings.primary
        var isShared = await self.isMirrored(direction) && self.settings.keepsNames && active == direction.source
        for round in 0...Self.comparisons {
            try await Task.sleep(for: round == 0 ? .zero : Self.comparisonPause.duration)
            let state = try await self.connect(to: cluster).state(asTargetOf: direction)
            var measurement = isShared ? await site.assess(direction, isReturn: false).measurement : nil
            // A mirror whose source cannot be read copies nothing.
            isShared = measurement != nil
            for (name, topic) in state.topics where direction.reversed.isOwnTopic(name) {
                var passive = PassiveTopic(ends: topic.ends)
                previous[name].map { passive.follow($0, records: passive.offsets(since: $0), nil, at: self.now) }
                previous[name] = passive
                let judged = measurement?.topics[name]?.passive ?? passive
                written.formUnion(round > 0 && judged.writtenAt != nil ? [name] : [])
                if round == 0 {
                    // The writes from before the fence do not count.
                    measurement?.topics[name]?.passive = PassiveTopic(ends: judged.ends, isShared: judged.isShared)
                }
            }
            site.context.measurement = { [measurement] _ in measurement }
        }
        return written
    }
}

extension KafkaProblem {
    /// Whether no connection could be opened; a broker that hangs or breaks an open one may still take writes.
    fileprivate var isUnreachable: Bool {
        switch self.reason {
        case .connection(.refused), .connection(.timedOut), .connection(.unreachable), .connection(.nameNotFound):
            self.action == "connect"
        default: false
        }
    }
}
