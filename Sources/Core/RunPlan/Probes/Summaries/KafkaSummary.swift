// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ProbeSummary {
    static let kafka = ProbeSummary(
        "kafka_summary",
        of: .kafka,
        "Summarizes the query assessment.",
        inputs: [
            "answered", "finding", "finding_role", "evidence", "repair", "objection", "data_risk", "focus",
            "start_position", "restores_writes", "start_group", "lost_records",
        ],
        subject: AssessedResults.init,
        fields: [
            .nodes("responding", "The nodes that answer, and are not cut off from the quorum.", \.responding),
            .nodes("down", "The brokers that are not serving.", \.down),
            .nodes("starting", "Those of them that are starting.", \.starting),
            .flag("all_run", "Whether every broker serves or is starting.") { $0.starting.count == $0.down.count },
            .flag("lacks_quorum", "Whether the quorum is lost, and no broker's start restores it.") {
                $0.all.contains { $0.text("focus") == "quorum" }
            },
            .nodes("to_start", "The brokers that a start can help, in the order of their starts.", \.toStart),
            .nodes("urgent", "The first of those, which restore writes and are started together.", \.urgent),
            .nodes(
                "urgent_next",
                "Those that restore writes too, but have shorter logs, and start together once the urgent ones serve.",
                \.urgentNext
            ),
            .nodes("need_approval", "The nodes whose start has an objection, or waits for one that has.") { results in
                let first = results.objected.filter { $0.flag("restores_writes") == true }.map(\.startGroup).min()
                return results.all.filter { $0.hasObjection || $0.startPosition >= 0 && $0.startGroup > first ?? .max }
            },
            .nodes("repairable_alone", "The nodes whose start or restart needs no other node's.") {
                $0.all.filter { $0.text("repair") == "restart" || $0.startKind == .alone }
            },
            .text("objections", "The reasons that the starts need an approval, the gravest first.") {
                StartKind.reasons(in: $0.objected.compactMap { $0.text("objection") }).sentences
            },
            .text("data_risks", "The risks of the starts to acknowledged records, as sentences.") {
                StartKind.reasons(in: $0.objected.compactMap { $0.text("data_risk") }).sentences
            },
            .text("faults", "A sentence about lost records, and one about each node that is not serving.") {
                ($0.losses + $0.faults).sentences
            },
        ]
    )
}

private struct AssessedResults: Sendable {
    let all: [SummarizedResult]

    var responding: [SummarizedResult] { self.all.filter { $0.isRunning && $0.text("finding") != "cut_off" } }
    var down: [SummarizedResult] {
        self.all.filter { $0.hasFailed && ($0.isAboutBroker || $0.isBroker && !$0.isRunning) }
    }
    var starting: [SummarizedResult] { self.down.filter { $0.text("finding") == "starting" } }
    var objected: [SummarizedResult] { self.all.filter(\.hasObjection) }

    /// Every result names the losses of the whole cluster.
    var losses: [String] {
        self.all.compactMap { $0.text("lost_records") }.filter { !$0.isEmpty }.prefix(1)
            .map { "Committed records are lost: \($0)" }
    }

    /// Brokers that are cut off together share a sentence.
    var faults: [String] {
        var seen: Set<String> = []
        return self.all.filter(\.hasFailed).map(\.fault).filter { seen.insert($0).inserted }
    }

    var toStart: [SummarizedResult] {
        self.all.filter { $0.startPosition >= 0 }.sorted { $0.startPosition < $1.startPosition }
    }

    /// A stale replica is not started together with a safe one, because it could win the race to lead.
    var urgent: [SummarizedResult] { Self.firstGroup(of: self.toStart) }

    var urgentNext: [SummarizedResult] {
        Self.firstGroup(of: Array(self.toStart.dropFirst(self.urgent.count))).filter { $0.startGroup > 0 }
    }

    private static func firstGroup(of order: [SummarizedResult]) -> [SummarizedResult] {
        Array(
            order.prefix {
                $0.flag("restores_writes") == true && $0.risksData == order[0].risksData
                    && $0.startGroup == order[0].startGroup
            }
        )
    }
}

extension SummarizedResult {
    fileprivate var startPosition: Int64 { self.number("start_position") ?? -1 }
    fileprivate var startGroup: Int64 { self.number("start_group") ?? 0 }
    fileprivate var hasObjection: Bool { self.text("repair") == "start" && self.text("objection") != "" }
    fileprivate var risksData: Bool { self.text("data_risk")?.isEmpty == false }
    fileprivate var isBroker: Bool { HostFunctions.isBroker(self.node) }
    fileprivate var isAboutBroker: Bool { self.isBroker && self.text("finding_role") != RoleTraits.zookeeper.name }
    fileprivate var hasFailed: Bool {
        !["", "sick_leader", "offline_directory", "lagging"].contains(self.text("finding"))
    }

    fileprivate var startKind: StartKind {
        StartKind(repair: self.text("repair") ?? "", focus: self.text("focus") ?? "", isBroker: self.isBroker)
    }

    fileprivate var fault: String {
        guard let evidence = self.text("evidence") else {
            return "\(self.name) was not assessed: \(self.text("problem") ?? "")"
        }
        if self.isAboutBroker, self.text("repair") == "start", self.risksData, self.startPosition < 0 {
            return evidence + ". Use runbook restart_service, which first backs up the records that its quorum lacks"
        }
        return evidence
            + (self.isAboutBroker && self.text("finding") == "empty_disk" ? ". Use runbook replace_broker_disk" : "")
    }
}
