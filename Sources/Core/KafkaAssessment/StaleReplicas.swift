// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Determines whether the start of a server could make a replica lead that lacks acknowledged records.
///
/// A quorum that returns elects leaders for all partitions, before a started broker has registered.
struct StaleReplicas {
    private static let nameLimit = 3

    let server: KafkaObservations.Server
    let cluster: KafkaObservations
    let survey: ReplicaSurvey

    private var hasQuorum: Bool { self.cluster.hasQuorum == true }
    private var brokers: [KafkaObservations.Server] { self.cluster.servers.filter(\.isBroker) }
    private var hasView: Bool { self.cluster.partitions != nil && self.brokers.allSatisfy { $0.id != nil } }
    private var uncleanTopics: [String]? { self.cluster.topics?.filter(\.value.allowsUncleanElection).map(\.key) }

    /// The risk that every run must show to a person, because a broker that may have the last copy is away.
    var risk: DataRisk? {
        let hasRunningBroker = self.brokers.contains { $0.isUp || $0.isCutOff }
        guard self.server.isBroker || !self.hasQuorum && hasRunningBroker else {
            return nil
        }
        guard !self.hasView else {
            let partitions = self.hasQuorum ? self.survey[self.server.id].endangered : self.survey.endangered
            return Self.risk(.staleReplica, to: partitions) { "\($0), whose in-sync replicas are all down" }
        }
        let away = self.brokers.filter { !$0.isUp && $0 != self.server }
        guard let topics = self.uncleanTopics else {
            // Kafka forbids unclean elections by default, so only a broker that no start brings back counts here.
            let lost = away.filter { $0.port == .silent || $0.storage == .unknown }
            return Self.risk(.lostBroker, to: lost.map(\.name.text)) {
                "in place of \($0), and the settings of the topics have not been seen"
            }
        }
        return away.isEmpty
            ? nil : Self.risk(.staleTopic, to: topics) { "partitions of \($0), whose in-sync replicas are unknown" }
    }

    /// The reason that a stale leader cannot be ruled out, which only keeps a start from being unattended.
    var doubt: String? {
        guard self.server.isBroker || !self.hasQuorum else {
            return nil
        }
        let reason: String? =
            if self.hasView {
                (self.hasQuorum ? self.survey[self.server.id].staleIn : self.survey.exposed).map {
                    "\($0) has no leader, and may allow unclean elections"
                }
            } else if let topics = self.uncleanTopics {
                topics.min().map { "the topic \($0) allows unclean elections" }
            } else {
                "the settings of the topics have not been seen"
            }
        return reason.map { "a start could make a stale replica lead: \($0)" }
    }

    /// Returns the risk to some names, if there are any; `words` completes its sentence with their abbreviated list.
    private static func risk(_ kind: DataRisk.Kind, to names: [String], words: (String) -> String) -> DataRisk? {
        let names = Set(names).sorted()
        let more = names.count > self.nameLimit ? " and \(names.count - self.nameLimit) more" : ""
        let list = names.prefix(self.nameLimit).joined(separator: ", ") + more
        let explanation = "an unclean election could make a stale replica lead \(words(list))"
        return names.isEmpty ? nil : DataRisk(kind, to: names, because: explanation)
    }
}
