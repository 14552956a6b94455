// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ProbeSummary {
    static let kraftLog = ProbeSummary(
        "kraft_log_summary",
        of: .kraftLog,
        "Summarizes the metadata logs of all KRaft controllers. The second argument lists the controllers that could "
            + "vote, such as those that are reachable; the logs of the others are not counted as copies.",
        inputs: ["answered", "data", "last_epoch", "last_offset"],
        takesNodes: true,
        subject: ControllerLogs.init,
        fields: [
            .nodes("with_data", "The controllers whose log has a record, by their last records, the newest first.") {
                $0.holders
            },
            .flag("majority_has_data", "Whether those are a majority of all voters.") { $0.holders.count >= $0.quorum },
            .flag("majority_is_empty", "Whether the logs without a record leave no majority.") { logs in
                logs.all.count { $0.log != .empty } < logs.quorum
            },
            .text("data_risk", "A sentence if an election could erase the records of a copy; otherwise empty.") {
                $0.dataRisk
            },
            .text("report", "A sentence about each log.") { $0.all.map(\.logState).sentences },
        ]
    )
}

private struct ControllerLogs: Sendable {
    let all: [SummarizedResult]

    var quorum: Int { Inventory.quorum(voters: self.all.count) }
    var copies: MetadataCopies { MetadataCopies(self.all.map { ($0.name, $0.log) }) }

    var dataRisk: String { self.copies.risk.map { [$0.text].sentences } ?? "" }

    var holders: [SummarizedResult] {
        self.copies.newestFirst.compactMap { name in self.all.first { $0.name == name && $0.isListed } }
    }
}

extension SummarizedResult {
    fileprivate var log: MetadataLog {
        var facts: [String: Fact] = [:]
        for name in ["data", "problem"] { facts[name] = self.text(name).map { .string($0) } }
        for name in ["last_epoch", "last_offset"] { facts[name] = self.number(name).map { .int($0) } }
        return MetadataLog(facts)
    }

    fileprivate var logState: String {
        switch self.log {
        case .copy(let epoch, let offset): "The log of \(self.name) ends at offset \(offset), in epoch \(epoch)"
        case .empty: "The log of \(self.name) has no record"
        case .unknown(let reason): "The log of \(self.name) is unknown" + (reason.isEmpty ? "" : ": \(reason)")
        }
    }
}
