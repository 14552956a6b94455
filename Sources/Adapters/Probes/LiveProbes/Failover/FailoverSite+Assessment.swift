// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import ProbeKafka
import RunPlan
package import RunVocabulary

/// The state of a pair of clusters, for a move from the source to the target.
package struct Assessment: Sendable {
    package let direction: Direction
    /// The holder of the lock.
    package var lock: String?
    /// Whether the holder of the lock has handed over under it, so that clients may be writing to the target.
    package var isHandedOver = false
    /// The cluster that the coordinator names as active.
    package var active: String?
    /// The reasons that the move cannot work, or could leave two writers.
    package var obstacles: [Risk] = []
    package var risks: [Risk] = []
    package var note: String?
    package var isSourceServing = false
    /// The measurement that was just taken, if the source allowed it.
    package var measurement: Measurement?
    /// `nil` if the target cannot be read.
    package var loss: Loss?
    package var consumerLag: Milliseconds?
    package var groupsWithoutCheckpoints: [String] = []
    /// The records of the target that were never copied to the source, if the source took over from it.
    package var uncopied: Uncopied?
}

extension FailoverSite {
    /// Returns the cluster that the coordinator names as active.
    package func active() async throws(FailoverProblem) -> String? {
        try await self.coordinator.datacenter(in: "active")
    }

    /// Checks a move; `isReturn` if the mirror in this direction runs only during a failback.
    package func assess(_ direction: Direction, isReturn: Bool) async -> Assessment {
        var found = Assessment(direction: direction)
        let handover = await self.readCoordinator(into: &found)
        let absent = await self.context.absentApprovers()
        if !absent.isEmpty {
            let remedy = "Give them a unix_user, a token, a certificate, an OIDC subject or a Slack id under 'people'."
            found.risks.append(Risk(.approvers, absent, "Approvers who cannot sign in: \(absent.shortList). \(remedy)"))
        }
        if found.lock == nil, let named = try? await self.coordinator.datacenter(in: "producers"),
            named != found.active ?? direction.source
        {
            let text = "The key 'producers' names \(named), which is not active. Both clusters may be getting writes."
            found.risks.append(Risk(.coordinator, [named], text))
        }
        var source: MirroredCluster?
        var sourceProblem = ""
        do throws(FailoverProblem) {
            source = try await self.connect(to: direction.source)
            found.isSourceServing = true
        } catch {
            sourceProblem = error.message
        }
        do throws(FailoverProblem) {
            let target = try await self.connect(to: direction.target)
            try await self.explaining("\(direction.target) cannot be read") {
                try await self.compare(source, target, since: handover, into: &found)
                if isReturn {
                    guard let source else { throw FailoverProblem(sourceProblem) }
                    try await self.checkReturn(source, target, since: handover, into: &found)
                }
            }
        } catch {
            found.obstacles.append(Risk(.target, [], "\(error.message)."))
        }
        return found
    }

    /// Returns the source's handover.
    private func readCoordinator(into found: inout Assessment) async -> Handover? {
        do throws(FailoverProblem) {
            let entry = try await self.coordinator.read("lock")
            found.lock = entry?.value.printable
            found.active = try await self.active()
            if let entry {
                let handover = try await self.coordinator.handover(to: found.direction.target)
                found.isHandedOver = handover?.token == entry.index
            }
            if let obstacle = try await self.coordinatorObstacle(in: found) {
                found.obstacles.append(obstacle)
            }
            return try await self.coordinator.handover(to: found.direction.source)
        } catch {
            found.obstacles.append(Risk(.coordinator, [], "\(error.message)."))
            return nil
        }
    }

    private func coordinatorObstacle(in found: Assessment) async throws(FailoverProblem) -> Risk? {
        let source = found.direction.source
        if let lock = found.lock {
            let text =
                "The failover lock is held by \(lock). If that run has ended, retry it or its last retry; if it cannot "
                + "continue, run 'selfheal failover unlock --holder \(lock)'."
            return lock == self.context.holder ? nil : Risk(.coordinator, [lock], text)
        }
        if let active = found.active, active != source {
            let text = "\(source) is not the active datacenter; the coordinator names \(active)."
            return Risk(.coordinator, [active], text)
        }
        let text = "The run that this one retries no longer has the lock, so its steps do not count. Start a new run."
        return self.context.inheritsLock ? Risk(.coordinator, [], text) : nil
    }

    private func compare(
        _ source: MirroredCluster?,
        _ target: MirroredCluster,
        since handover: Handover?,
        into found: inout Assessment
    ) async throws {
        let (state, stored, live) = try await self.observe(source, target, found.direction, since: handover)
        found.measurement = live
        let readiness = Readiness(found.direction, state, live ?? stored, at: self.now)
        found.risks += readiness.risks
        found.note = readiness.note
        found.groupsWithoutCheckpoints = readiness.groupsWithoutCheckpoints
        found.consumerLag = state.consumerLag
        found.loss = Loss(live ?? stored, isLive: live != nil, state, found.direction, at: self.now)
    }

    /// Reads the target, and measures the source if that is possible.
    func observe(
        _ source: MirroredCluster?,
        _ target: MirroredCluster,
        _ direction: Direction,
        since handover: Handover?
    ) async throws -> (state: TargetState, stored: Measurement?, live: Measurement?) {
        // A measurement from before the source's handover describes its previous turn.
        let stored = await self.context.measurement(direction.source).flatMap {
            $0.at > handover?.at ?? .init(milliseconds: 0) ? $0 : nil
        }
        var (comparison, problem): (Comparison?, KafkaProblem?) = (nil, nil)
        do throws(KafkaProblem) {
            if let source {
                comparison = try await Comparison(
                    source,
                    with: target,
                    direction,
                    after: stored,
                    sourceHandover: handover,
                    at: self.now
                )
            }
        } catch {
            problem = error
        }
        var state = try await target.state(asTargetOf: direction)
        await target.addGroups(to: &state, direction)
        var live: Measurement?
        do throws(KafkaProblem) {
            live = try await comparison?.measure(against: state)
        } catch {
            problem = error
        }
        state.unknown += problem.map { ["the records of \(direction.source) (\($0))"] } ?? []
        await self.addConnectors(into: direction.target, to: &state)
        return (state, stored, live)
    }

    /// Adds what the target has kept from before its failure, and what would make the mirror back copy records twice.
    private func checkReturn(
        _ source: MirroredCluster,
        _ target: MirroredCluster,
        since handover: Handover?,
        into found: inout Assessment
    ) async throws {
        let direction = found.direction
        guard let handover else {
            if self.settings.keepsNames {
                let text =
                    "The coordinator has no record of the offsets at which \(direction.source) took over. "
                    + "With the identity policy, copying back would duplicate every record."
                found.obstacles.append(Risk(.coordinator, [], text))
            }
            return
        }
        found.uncopied = try await self.uncopied(from: target, to: source, direction.reversed, handover)
        if let risk = try await self.revivedMirror(into: source, direction.reversed, since: handover) {
            if self.settings.keepsNames { found.obstacles.append(risk) } else { found.risks.append(risk) }
        }
    }

    /// Returns the records that the old source had and that were not in the copy at the handover.
    func uncopied(
        from source: MirroredCluster,
        to target: MirroredCluster,
        _ direction: Direction,
        _ handover: Handover
    ) async throws -> Uncopied {
        if let recorded = handover.uncopied {
            return recorded
        }
        let earlier = try await self.coordinator.handover(to: direction.source)
        let comparison = try await Comparison(
            source,
            with: target,
            direction,
            after: nil,
            sourceHandover: earlier,
            at: self.now
        )
        return Uncopied(try await comparison.topics(copyEnds: handover.ends.mapValues { $0.map { $0 < 0 ? nil : $0 } }))
    }

    /// Reports a mirror that runs although the handover stopped it.
    func revivedMirror(
        into target: MirroredCluster,
        _ direction: Direction,
        since handover: Handover
    ) async throws -> Risk? {
        var state = try await target.state(asTargetOf: direction)
        await self.addConnectors(into: direction.target, to: &state)
        return state.mirrorRuns(after: handover.at, at: self.now, self.settings) ? .revivedMirror(direction) : nil
    }

    /// Checks a pair after a failover: whether the mirror stays stopped, and what it never copied.
    ///
    /// The records are `nil` while the old source cannot be read.
    package func inspect(
        after direction: Direction,
        findsUncopied: Bool
    ) async throws(FailoverProblem) -> (risks: [Risk], uncopied: Uncopied?) {
        guard let handover = try await self.coordinator.handover(to: direction.target) else {
            return ([], nil)
        }
        let target = try await self.connect(to: direction.target)
        let revived = try await self.explaining("\(direction.target) cannot be read") {
            try await self.revivedMirror(into: target, direction, since: handover)
        }
        guard findsUncopied, let source = try? await self.connect(to: direction.source) else {
            return ([revived].compactMap { $0 }, nil)
        }
        return ([revived].compactMap { $0 }, try? await self.uncopied(from: source, to: target, direction, handover))
    }

    /// Reports a connector that copies back into the active cluster, which with the identity policy is a loop.
    package func connectorsBack(_ direction: Direction) async -> Risk? {
        var state = TargetState()
        await self.addConnectors(into: direction.source, to: &state)
        let runs = self.settings.keepsNames && state.mirrorRuns(after: self.now, at: self.now, self.settings)
        return runs ? .revivedMirror(direction.reversed) : nil
    }
}

extension Risk {
    static func revivedMirror(_ direction: Direction) -> Risk {
        let text =
            "The mirror into \(direction.target) runs, although \(direction.target) is active. It can append old or "
            + "duplicate records. Stop it; if an operator such as Strimzi manages it, set its state there."
        return Risk(.revivedMirror, [direction.target], text)
    }
}
