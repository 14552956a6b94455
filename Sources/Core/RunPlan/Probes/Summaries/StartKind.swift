// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The way in which a failed Kafka server is started, which decides the runbook that its start belongs to.
enum StartKind: String {
    case alone
    /// With other brokers.
    case together
    /// As a voter of a lost quorum.
    case quorum
    /// No start of this node helps now.
    case none
    /// No assessment reports a fault.
    case unassessed

    private static let reasonLimit = 6

    /// Takes the fields of the same names from the node's assessment.
    init(repair: String, focus: String, isBroker: Bool) {
        switch (repair, focus) {
        case ("start", "quorum"): self = .quorum
        case ("start", "brokers") where isBroker: self = .together
        case ("start", _): self = .alone
        case ("", ""): self = .unassessed
        default: self = .none
        }
    }

    /// Returns the reasons that a run for these starts needs an approval, or nothing.
    ///
    /// A quorum needs all its starts. Brokers do not, so the run leaves out those that have an objection.
    static func objection(to starts: [(kind: StartKind, objection: String)]) -> String {
        guard !starts.contains(where: { $0.kind == .together && $0.objection.isEmpty }) else {
            return ""
        }
        return self.reasons(in: starts.filter { $0.kind != .none && $0.kind != .unassessed }.map(\.objection)).joined(
            separator: "; "
        )
    }

    /// Returns the first distinct reasons of several objections, beginning with the risks to data.
    static func reasons(in objections: [String]) -> [String] {
        var seen: Set<String> = []
        let reasons = objections.flatMap { $0.split(separator: "; ") }.map(String.init).filter {
            seen.insert($0).inserted
        }
        let risks = reasons.filter { !DataRisk.ID.cited(in: $0).isEmpty }
        return Array((risks + reasons.filter { !risks.contains($0) }).prefix(self.reasonLimit))
    }
}
