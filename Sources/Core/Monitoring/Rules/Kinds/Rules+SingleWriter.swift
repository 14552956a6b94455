// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

extension Rules {
    /// Keeps the passive cluster of a mirrored pair from getting writes.
    struct SingleWriter: Rule {
        let name = "single writer"
        let text =
            "Without the lock of a move, a run pauses and asks before it [opens the passive Kafka "
            + "cluster](failover.md#one-writer), or points clients or a mirror against the coordinator's direction."

        func answer(to command: PendingCommand) -> Answer {
            guard let pair = command.run.pair, let redirection = pair.redirection(by: command.act),
                let coordinator = command.evidence.observations?.coordinator,
                let state = self.objection(to: redirection, of: pair, coordinator)
            else {
                return .pass
            }
            let cluster = redirection.clusters.joined(separator: " and ")
            let harm =
                switch redirection.kind {
                case .opens: "Opening \(cluster) can let both clusters take writes, which cannot be merged"
                case .pointsClients: "Clients that are pointed at \(cluster) can write records that no consumer reads"
                case .startsMirror:
                    "The mirror into \(cluster) can append old records after new ones, or copy in a loop"
                }
            let subjects = [redirection.kind.rawValue] + redirection.clusters + coordinator.subjects
            let risk = DataRisk.ID(.secondWriter, to: subjects)
            return command.act.acceptedRisks.contains(risk) ? .pass : .ask("\(state). \(harm)", risks: [risk])
        }

        private func objection(
            to redirection: MirroredPair.Redirection,
            of pair: MirroredPair,
            _ coordinator: CoordinatorState
        ) -> String? {
            switch coordinator {
            case .ownMove: return nil
            case .otherMove(let holder): return "\(holder) holds the failover lock, and may be moving the clients"
            case .unreadable: return "the coordinator cannot be read, so the active cluster is unknown"
            // Before the first move, no fence is in place.
            case .settled(nil) where redirection.clusters.count > 1: return nil
            case .settled(let name):
                let active = name.map { pair.member(named: $0) ?? $0 } ?? pair.primary
                let isAgainst = (redirection.clusters == [active]) == (redirection.kind == .startsMirror)
                return isAgainst ? "\(active) is the active cluster" : nil
            }
        }
    }
}

extension CoordinatorState {
    /// The values that identify it in a risk, so that an answer covers no other state.
    fileprivate var subjects: [String] {
        switch self {
        case .ownMove: ["own_move"]
        case .otherMove(let holder): ["other_move", holder]
        case .settled(let active): ["settled", active ?? ""]
        case .unreadable: ["unreadable"]
        }
    }
}
