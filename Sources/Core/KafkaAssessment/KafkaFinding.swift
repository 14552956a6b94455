// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

/// A fault of one server, with its least harmful repair.
package struct KafkaFinding: Hashable, Sendable {
    package enum Kind: String, Sendable {
        case crashed
        case stopped
        /// Its port is closed, and a stop cannot be distinguished from a crash.
        case down
        case starting
        case stopping
        case crashLoop = "crash_loop"
        case unreachable
        case emptyDisk = "empty_disk"
        case unknownData = "unknown_data"
        case fullDisk = "full_disk"
        case hung
        /// It answers, but the brokers' metadata lacks it, or it is a voter outside its quorum.
        case unregistered
        /// It is a broker that answers, but the quorum does not list it.
        case cutOff = "cut_off"
        case sickLeader = "sick_leader"
        case offlineDirectory = "offline_directory"
        case lagging

        /// Whether the server works, although some of its replicas do not.
        package var isServing: Bool { [.sickLeader, .offlineDirectory, .lagging].contains(self) }
        package var isRunning: Bool { self.isServing || [.starting, .hung, .unregistered, .cutOff].contains(self) }
    }

    package enum Repair: String, Sendable {
        case start
        case restart
        case freeSpace = "free_space"
        case format
    }

    package let kind: Kind
    /// A sentence that names the server, without its final period.
    package let evidence: String
    /// `nil` if nothing that is done to this server helps now.
    package var repair: Repair?
    /// The reasons that the repair needs an approval, the gravest first, or `nil` if its evidence is complete.
    package var objection: String?
    /// The ways in which its start can lose records; several servers can share one.
    package var risks: [DataRisk] = []
    /// The risk of starting it before the servers with longer logs, which the order of the starts avoids.
    package var riskOutOfTurn: DataRisk?
    /// The number of groups of brokers that must serve before it starts, because they have longer logs.
    package var startGroup = 0
    /// Whether clients are refused, and this server's return would help them.
    package var restoresWrites = false

    /// Its risks in words, or `nil` if it has none.
    package var dataRisk: String? { self.risks.isEmpty ? nil : self.risks.map(\.text).joined(separator: "; ") }

    /// Whether its quorum lacks records that it has, and erases them when it starts.
    var needsBackup: Bool { self.risks.contains(where: \.erasesVoter) }

    /// The ways in which it can lose records if it is started now.
    package var immediateRisks: [DataRisk] { self.riskOutOfTurn.map { self.risks + [$0] } ?? self.risks }

    mutating func add(_ risk: DataRisk) {
        self.risks.insert(risk, at: 0)
        self.objection = [risk.text, self.objection].compactMap { $0 }.joined(separator: "; ")
    }

    /// Creates a finding whose repair needs an approval.
    init(_ kind: Kind, _ evidence: String, repair: Repair? = nil) {
        (self.kind, self.evidence, self.repair) = (kind, evidence, repair)
        self.objection = evidence
    }
}
