// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// A name that is or was under `people:`.
struct KnownPerson: Hashable, Sendable, Codable {
    let name: PersonName
    var isListed: Bool
    /// The time of the latest removal, which is kept if the name is added again.
    var removedAt: Instant?

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case isListed = "listed"
        case removedAt = "removed_at"
    }
}

/// The people whose approvals were given before they were removed, by gate.
package typealias WithdrawnApprovals = [StepKey: [PersonName]]

/// Makes the removal of a person permanent, so that adding the name again restores no credential and no approval.
extension CredentialService {
    /// The number of removed people that are remembered; the earliest removal is dropped first.
    private static let removalLimit = 1_000

    /// Deletes the credentials that the configuration no longer supports, and records who has been removed.
    ///
    /// It also shortens the sessions that would outlast the configured lifetime.
    func applyRemovals(of configuration: SelfhealConfiguration) async throws {
        // A request that was in progress during a removal may have stored a credential afterwards.
        let removed = Set(try await self.people.elements().filter { !$0.isListed }.map(\.name))
        try await self.change(by: Engine.daemonName) { all in
            all.removeAll { $0.holder(in: configuration) == nil || $0.isListed && removed.contains($0.person) }
            for (index, session) in all.enumerated() where session.kind == .session {
                let lifetime =
                    (session.user == nil ? nil : configuration.oidc?.sessionLifetime) ?? configuration.sessionLifetime
                all[index].expiresAt = min(session.expiresAt, session.createdAt + lifetime)
            }
        }
        try await self.users.change { $0.removeAll { configuration.person(of: $0) == nil } }
        let (listed, now) = (Set(configuration.people.map(\.name)), self.now)
        try await self.people.change { people in
            for index in people.indices {
                let isListed = listed.contains(people[index].name)
                if people[index].isListed, !isListed {
                    people[index].removedAt = now
                }
                people[index].isListed = isListed
            }
            let added = listed.subtracting(people.map(\.name)).sorted { $0.text < $1.text }
            let former = people.filter { !$0.isListed }.sorted { $0.removedAt ?? now < $1.removedAt ?? now }
            people =
                people.filter(\.isListed) + added.map { KnownPerson(name: $0, isListed: true) }
                + former.suffix(Self.removalLimit)
        }
    }

    /// Returns the approvals at a run's open gates whose voters have been removed since, even if they are listed again.
    func withdrawnApprovals(in machine: RunMachine) async throws -> WithdrawnApprovals {
        let voters = Set(machine.openGates.flatMap(\.grantedBy))
        let removed = try await self.people.elements().filter { $0.removedAt != nil && voters.contains($0.name) }
        guard !removed.isEmpty else {
            return [:]
        }
        var withdrawn = WithdrawnApprovals()
        for case .voted(let step, let vote, let moment) in try await self.audit.store.events(of: machine.binding.run) {
            // A vote after the removal has itself voided the earlier approval.
            withdrawn[step, default: []].removeAll { $0 == vote.person }
            if let removal = removed.first(where: { $0.name == vote.person })?.removedAt, moment <= removal {
                withdrawn[step, default: []].append(vote.person)
            }
        }
        return withdrawn
    }
}

extension ControlService {
    /// Ends the credentials and approvals of the people that the current configuration no longer lists.
    package func applyRemovals() async throws {
        try await self.credentials.applyRemovals(of: self.configuration)
    }
}
