// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import PostgresStorage
package import RunStorage
package import RunVocabulary

/// The operators' commands for the instances of a shared store.
///
/// They use the database directly, so they also work while there is no leader.
package struct ClusterControl: Sendable {
    private static let pollInterval = Duration.milliseconds(100)
    /// The number of lease times for which a command waits for the next leader.
    private static let leasesToWait = 3

    private let table: LeaseTable

    package init(_ database: PostgresDatabase) {
        self.table = LeaseTable(database)
    }

    package func status() async throws(StoreError) -> InstanceView {
        try await self.table.read().status
    }

    /// Asks the leader to hand over, and returns the status once another instance leads.
    package func stepDown() async throws(StoreError) -> InstanceView {
        let state = try await self.table.read()
        guard let leader = state.status.leader else {
            throw .invalid("there is no leader")
        }
        guard state.instances.contains(where: { $0.isAlive && !$0.isStandby && $0.id != leader.id }) else {
            throw .invalid("\(leader.id) stays the leader, because no other instance in the primary site is running")
        }
        try await self.table.requestStepDown(of: leader.id)
        return try await self.nextLeader(after: state) { $0 != leader.id }
    }

    /// Lets a standby take over, and returns the status once it leads.
    package func takeOver(by standby: String) async throws(StoreError) -> InstanceView {
        let state = try await self.table.read()
        let standbys = state.instances.filter { $0.isStandby && $0.isAlive }.map(\.id)
        guard standbys.contains(standby) else {
            let known = standbys.isEmpty ? "there is none" : "choose from \(standbys.joined(separator: ", "))"
            throw .invalid("'\(standby)' is not a running standby instance; \(known)")
        }
        if let leader = state.status.leader {
            throw .invalid("\(leader.id) is the leader; a standby takes over only when there is none")
        }
        try await self.table.confirm(standby: standby)
        return try await self.nextLeader(after: state) { $0 == standby }
    }

    private func nextLeader(
        after old: LeaseState,
        is isExpected: (String) -> Bool
    ) async throws(StoreError) -> InstanceView {
        let deadline = ContinuousClock.now + max(old.duration * Self.leasesToWait, .seconds(10))
        while ContinuousClock.now < deadline, (try? await Task.sleep(for: Self.pollInterval)) != nil {
            let status = try await self.status()
            if let leader = status.leader, isExpected(leader.id) {
                return status
            }
        }
        throw StoreError(
            .unreachable,
            "the leader has not changed yet; see 'selfheal cluster status' and the daemons' logs"
        )
    }
}

extension LeaseState {
    fileprivate var status: InstanceView {
        self.view(of: "", isExpired: self.seemsExpired)
    }
}

extension InstanceView {
    /// The output of `selfheal cluster status --format json`.
    package var json: JSON {
        let instances = self.instances.map { instance -> JSON in
            [
                "id": .string(instance.id), "url": instance.url.map { .string($0) } ?? .null,
                "version": .string(instance.version), "weight": .int(Int64(instance.weight)),
                "standby": .bool(instance.isStandby), "alive": .bool(instance.isAlive),
                "differences": .array(self.differences(of: instance).map { .string($0) }),
            ]
        }
        return [
            "leader": self.leader.map { .string($0.id) } ?? .null, "term": .int(Int64(clamping: self.term)),
            "instances": .array(instances),
        ]
    }
}
