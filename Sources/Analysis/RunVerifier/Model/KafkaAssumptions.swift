// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunSimulator

/// The Kafka cluster that verification assumes.
package struct KafkaAssumptions: Hashable, Sendable {
    /// The brokers' metadata store.
    package enum Mode: String, Hashable, Sendable, CaseIterable {
        case zookeeper
        case kraft
        case combined
    }

    /// One broker's disk is full when the run begins.
    package struct FullDisk: Hashable, Sendable {
        package enum State: String, Hashable, Sendable, CaseIterable {
            case running
            case dead
            /// The broker runs, and the full log directory is offline.
            case offline
        }

        /// The ssh probe that exits with 1 on a full disk, and with 0 otherwise.
        package var probe: String
        package var states: [State]

        package init(probe: String, states: [State]) {
            self.probe = probe
            self.states = states
        }

        func isAsked(by question: ProbeRequest.Question) -> Bool {
            if case .ssh(let command) = question {
                Scenario.Answer.Question.isBeginning([self.probe], of: command)
            } else {
                false
            }
        }
    }

    /// `nil` gives the cluster every role that the runbook selects.
    package var mode: Mode?
    package var minInSyncReplicas = 1
    package var fullDisk: FullDisk?
    /// Set in the search of a run that began without an approval.
    var onEvidence: RunBinding.EvidenceStart?
    /// Whether voters may begin `restored`.
    ///
    /// Only then does the model tell a run what was committed.
    var hasRestoredVoters = false
    /// Whether brokers may begin with a `short_log`.
    ///
    /// Only then does the model tell a run where their logs end.
    var hasShortLogs = false
    /// Only tests set this.
    package var plantedDefects: Set<ProbeDefect> = []

    package init() {}
}
