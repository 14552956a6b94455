// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ProbeSummary {
    static let kraft = ProbeSummary(
        "kraft_summary",
        of: .kafka,
        "Summarizes the query quorum of all KRaft controllers.",
        inputs: ["answered", "serving", "quorum_leader", "synced_voters"],
        subject: ControllerResults.init,
        fields: [
            .flag("has_leader", "Whether a controller names a leader, and a majority may be running.", \.hasLeader),
            .flag("majority_runs", "Whether a majority answers.") { $0.all.count(where: \.isRunning) >= $0.quorum },
            .flag("is_in_sync", "Whether the leader has a majority in sync.", \.isInSync),
            .nodes("down", "The controllers that refuse connections.") { $0.all.filter(\.isDown) },
            .nodes("reachable", "Those, and the controllers that answer.") { $0.all.filter { !$0.isSilent } },
            .text("faults", "A sentence about each controller that is not serving.") {
                $0.all.filter { !$0.isServing }.map { $0.state() }.sentences
            },
        ]
    )
}

private struct ControllerResults: Sendable {
    let all: [SummarizedResult]

    var quorum: Int { Inventory.quorum(voters: self.all.count) }
    private var led: [SummarizedResult] { self.all.filter { $0.isServing && $0.number("quorum_leader") ?? -1 >= 0 } }

    /// A follower names its leader for a while after that has failed.
    var hasLeader: Bool { !self.led.isEmpty && self.all.count { !$0.isDown } >= self.quorum }
    var isInSync: Bool { self.led.contains { $0.number("synced_voters") ?? 0 >= self.quorum } }
}
