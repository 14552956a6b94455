// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension LabCluster {
    /// Checks every process, port and disk, and reads the znodes through a session on each serving member.
    ///
    /// It takes as long as the slowest member, at most a few seconds if one does not answer. Opening a session is a
    /// write, so it advances the zxid. The disk checks are the slowest, and the verdict does not need them.
    package func status(includingDisks: Bool = true) async throws(LabError) -> LabStatus {
        let expected = self.record.expectedTree
        let members = try await Concurrently.map(self.members) { (member) async throws(LabError) in
            try await self.inspect(at: member, expected: expected, includingDisk: includingDisks)
        }
        let brokers = try await Concurrently.map(self.brokers) { (broker) async throws(LabError) in
            try await self.inspect(at: broker)
        }
        return LabStatus(
            directory: self.directory,
            clusterID: self.clusterID,
            expectedZnodes: expected.count,
            members: members,
            brokers: brokers,
            breaks: try self.history(),
            kafka: self.record.kafka == nil ? nil : try await self.kafkaStatus()
        )
    }

    private func inspect(
        at member: LabRecord.Host,
        expected: ZnodeTree,
        includingDisk: Bool
    ) async throws(LabError) -> LabStatus.Member {
        let client = self.client(of: member)
        let answer = await client.ask()
        // An unreadable member is part of the status, not an error.
        var tree = answer.isServing ? try? await client.readTree() : nil
        if self.record.setup.isReal {
            // Real brokers change their znodes all the time, so only the lab's own can be compared.
            tree = tree?.restricted(to: expected)
        }
        return LabStatus.Member(
            name: member.name,
            address: member.address,
            zooKeeper: self.process(.zookeeper, on: member.name)?.state ?? .down,
            sshd: self.process(.sshd, on: member.name)?.state ?? .down,
            answer: answer,
            tree: tree.map { LabStatus.Tree($0, expected: expected) },
            disk: includingDisk ? try await self.disk(of: member).inspect() : nil
        )
    }

    private func inspect(at broker: LabRecord.Host) async throws(LabError) -> LabStatus.Broker {
        LabStatus.Broker(
            name: broker.name,
            address: broker.address,
            process: self.process(.kafka, on: broker.name)?.state ?? .down,
            sshd: self.process(.sshd, on: broker.name)?.state ?? .down,
            accepts: await MemberClient(
                host: broker,
                port: self.record.ports.broker,
                prober: self.prober
            ).accepts()
        )
    }
}
