// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// What a broker reports about its cluster, once another broker has confirmed it.
package struct ClusterSummary: Hashable, Sendable {
    package var brokers: [KafkaBroker]
    /// `nil` if the distribution does not report it.
    package var underReplicated: Int?
    package var offline: Int
}

/// Asks brokers on behalf of others.
extension KafkaProbe {
    /// The number of brokers that are asked concurrently.
    private static let brokerWidth = 16

    /// Returns this broker's view, or `nil` if it cannot be trusted.
    ///
    /// Only requests that a broker never holds are sent.
    package func summary(using prober: SocketProber) async -> ClusterSummary? {
        let deadline = ContinuousClock.now + self.timeout
        var crossCheck = MetadataCrossCheck(probe: self, asksTopics: true, deadline: deadline, prober: prober)
        do throws(KafkaProblem) {
            var connection = try await self.open(self.endpoint, by: deadline, using: prober)
            if let problem = await self.missingTopicRights(over: &connection) { throw problem }
            try await crossCheck.readAndConfirm(over: &connection)
        } catch {
            return nil
        }
        guard crossCheck.doubt == nil, crossCheck.replicationDistrust == nil else {
            return nil
        }
        let partitions = crossCheck.view.topics.lazy.flatMap(\.partitions)
        let distribution = BrokerSoftware.Distribution(clusterID: crossCheck.view.clusterID)
        return ClusterSummary(
            brokers: crossCheck.view.brokers,
            underReplicated: distribution.replicaDoubt == nil ? partitions.count(where: \.isUnderReplicated) : nil,
            offline: partitions.count(where: \.isOffline)
        )
    }

    /// Runs `exchange` with each of some live brokers; `held` is the request if a degraded broker may hold it.
    func ask<Reply: Sendable>(
        each ids: Set<Int32>,
        _ crossCheck: MetadataCrossCheck,
        held: KafkaAPI? = nil,
        _ exchange: @escaping @Sendable (Int32, inout KafkaConnection) async throws(KafkaProblem) -> Reply
    ) async -> [Int32: Result<Reply, KafkaProblem>] {
        await withTaskGroup(of: (Int32, Result<Reply, KafkaProblem>).self) { group in
            var results: [Int32: Result<Reply, KafkaProblem>] = [:]
            for (index, id) in ids.sorted().enumerated() {
                if index >= Self.brokerWidth, let done = await group.next() { results[done.0] = done.1 }
                group.addTask { (id, await self.ask(broker: id, crossCheck, held: held, exchange)) }
            }
            for await (id, result) in group { results[id] = result }
            return results
        }
    }

    func ask<Reply: Sendable>(
        broker id: Int32,
        _ crossCheck: MetadataCrossCheck,
        held: KafkaAPI?,
        _ exchange: @escaping @Sendable (Int32, inout KafkaConnection) async throws(KafkaProblem) -> Reply
    ) async -> Result<Reply, KafkaProblem> {
        let (deadline, prober) = (crossCheck.deadline, crossCheck.prober)
        guard let endpoint = id == crossCheck.own ? self.endpoint : crossCheck.view.broker(id).flatMap(self.locate)
        else {
            let reason = KafkaProblem.Reason.unexpected("the cluster does not list it as alive")
            return .failure(KafkaProblem(reason: reason, peer: "broker \(id)", action: held?.name ?? "connect"))
        }
        if let held {
            return await self.send(SlowRequest(api: held), to: endpoint, by: deadline, using: prober) {
                connection throws(KafkaProblem) in
                try await exchange(id, &connection)
            }
        }
        do throws(KafkaProblem) {
            var connection = try await self.open(endpoint, by: deadline, using: prober)
            return .success(try await exchange(id, &connection))
        } catch {
            return .failure(error)
        }
    }
}

extension Dictionary where Key == Int32 {
    /// Returns every broker's reply, or throws the problem of the first broker that has one.
    func replies<Reply>() throws(KafkaProblem) -> [Int32: Reply] where Value == Result<Reply, KafkaProblem> {
        var replies: [Int32: Reply] = [:]
        for (id, result) in self.sorted(by: { $0.key < $1.key }) {
            replies[id] = try result.get()
        }
        return replies
    }
}
