// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The state and the progress of one consumer group.
package struct GroupReading: Sendable {
    package enum State: String, Sendable {
        case stable
        case empty
        case rebalancing

        /// Returns `nil` for a state that no known kind of group has.
        init?(listedAs word: String) {
            switch word.lowercased() {
            case "stable": self = .stable
            case "empty", "dead": self = .empty
            case "preparingrebalance", "completingrebalance", "assigning", "reconciling": self = .rebalancing
            default: return nil
            }
        }
    }

    package let state: State
    /// The unread records.
    package let lag: Int64
    /// The sum of the committed offsets.
    package let committed: Int64
}

extension KafkaProbe {
    package func read(group: String, using prober: SocketProber) async throws(KafkaProblem) -> GroupReading {
        let client = KafkaClient(self, by: .now + self.timeout, using: prober)
        func unreadable(_ reason: String) -> KafkaProblem {
            client.problem(.unexpected(reason), "the group '\(group)'")
        }
        // The offsets of a topic that the user may not describe would be left out.
        _ = try await client.allTopics()
        let coordinator = try await client.coordinator(of: group)
        let listing = try await client.groups(at: coordinator)
        guard let listed = listing.groups.first(where: { $0.id == group }) else {
            throw unreadable("it does not exist")
        }
        guard !listed.isShareGroup else {
            throw unreadable("it is a share group, which has no committed offsets")
        }
        guard let state = listing.states[group].flatMap(GroupReading.State.init(listedAs:)) else {
            throw unreadable("its state is '\(listing.states[group] ?? "not reported")'")
        }
        let offsets = try await client.committedOffsets(of: group, at: coordinator).filter {
            client.leaders[$0.key] != nil
        }
        guard !offsets.isEmpty else {
            throw unreadable("it has committed no offset")
        }
        let ends = try await client.offsets(of: Array(offsets.keys), at: ListOffsetsRequest.latest)
        let lags = offsets.map { max(ends[$0.key]?.offset ?? 0, $0.value) - $0.value }
        func sum(_ counts: some Sequence<Int64>) -> Int64 { counts.reduce(0) { $0 + min($1, .max - $0) } }
        return GroupReading(state: state, lag: sum(lags), committed: sum(offsets.values))
    }
}
