// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import ProbeKafka
import RunVocabulary

/// Compares a cluster that clients have left with the handover of that move.
extension FailoverSite {
    /// Adds what the target has kept from before its failure, and what would make the mirror back copy records twice.
    func checkReturn(
        _ source: MirroredCluster,
        _ target: MirroredCluster,
        since handover: Handover?,
        into found: inout Assessment
    ) async throws {
        let direction = found.direction
        guard let handover else {
            if self.settings.keepsNames, !found.isFirstMove, !found.isHandedOver {
                let text =
                    "The coordinator has no record of the offsets at which \(direction.source) took over. "
                    + "With the identity policy, copying back would duplicate every record."
                    + (found.active == nil
                        ? " If \(direction.target) is still active, move with to=\(direction.source)." : "")
                found.obstacles.append(Risk(.coordinator, [], text))
            }
            return
        }
        let remains = try await self.remains(of: target, after: direction.reversed, in: source, handover)
        if !found.isMirrored {
            found.uncopied = handover.uncopied ?? remains.uncopied
            found.obstacles += [remains.rebuilt.risk].compactMap { $0 }
            found.notes += remains.rebuilt.notes
        } else if let risk = remains.rebuilt.riskWhileMirrored {
            if self.settings.keepsNames { found.obstacles.append(risk) } else { found.risks.append(risk) }
        }
        if let risk = try await self.revivedMirror(into: source, direction.reversed, since: handover) {
            if self.settings.keepsNames { found.obstacles.append(risk) } else { found.risks.append(risk) }
        }
    }

    /// The state of the cluster that clients have left.
    struct Remains {
        let contents: Contents
        let rebuilt: RebuiltTopics
        /// The records that were not in the copy at the handover; it is wrong once records have been copied back.
        let uncopied: Uncopied
    }

    func remains(
        of source: MirroredCluster,
        after direction: Direction,
        in target: MirroredCluster,
        _ handover: Handover
    ) async throws -> Remains {
        let earlier = try await self.coordinator.handover(to: direction.source)
        let comparison = try await Comparison(
            source,
            with: target,
            direction,
            after: nil,
            sourceHandover: earlier,
            at: self.now
        )
        let now = try await comparison.topics(
            copyEnds: handover.ends.mapValues { $0.map { $0 < 0 ? nil : $0 } },
            counts: handover.uncopied == nil
        )
        // A topic that has been deleted on the active cluster is not missed.
        var kept = handover
        kept.ends = handover.ends.filter { [names = target.topicNames] in names.contains($0.key) }
        let rebuilt = RebuiltTopics(now, since: kept, direction)
        return Remains(contents: Contents(now), rebuilt: rebuilt, uncopied: Uncopied(now, rebuilt))
    }

    /// Reports a mirror that runs although the handover stopped it.
    func revivedMirror(
        into target: MirroredCluster,
        _ direction: Direction,
        since handover: Handover
    ) async throws -> Risk? {
        var state = try await target.state(asTargetOf: direction)
        await self.addConnectors(into: direction.target, to: &state)
        let runs =
            state.mirrorRuns(after: handover.at, at: self.now, self.settings)
            || state.hasMirrorReturned(since: handover, at: self.now, self.settings)
        return runs ? .revivedMirror(direction) : nil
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
        let remains = try? await self.remains(of: source, after: direction, in: target, handover)
        return ([revived].compactMap { $0 }, handover.uncopied ?? remains?.uncopied)
    }

    /// Reports a mirror that copies back into the active cluster, which with the identity policy is a loop.
    package func mirrorBack(_ direction: Direction) async -> Risk? {
        guard self.settings.keepsNames else {
            return nil
        }
        var state = TargetState()
        await self.addConnectors(into: direction.source, to: &state)
        guard state.connectors.isEmpty else {
            return state.mirrorRuns(after: self.now, at: self.now, self.settings)
                ? .revivedMirror(direction.reversed) : nil
        }
        return try? await self.inspect(after: direction.reversed, findsUncopied: false).risks.first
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
