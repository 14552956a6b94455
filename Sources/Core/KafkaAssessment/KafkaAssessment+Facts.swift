// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

extension KafkaAssessment {
    /// The characters that are kept of a text, so that it fits into a symptom.
    private static let textLimit = 900

    /// Returns the result of the Kafka probe's query `assessment` for one server.
    package func facts(of name: NodeName) -> [String: Fact] {
        guard let server = self.observations.servers.first(where: { $0.name == name }) else {
            return ["problem": .string("\(name) is not a broker, a controller or a ZooKeeper member")]
        }
        let isAboutMember = self.reportsMember(on: name)
        let finding = self.finding(of: name, preferringMember: isAboutMember)
        let texts = [
            "finding": finding?.kind.rawValue, "evidence": finding?.evidence, "repair": finding?.repair?.rawValue,
            "objection": finding?.objection, "focus": self.focus?.rawValue, "problem": nil,
            "data_risk": finding?.dataRisk, "lost_records": self.observations.lostRecords,
            "finding_role": isAboutMember ? RoleTraits.zookeeper.name : nil,
        ]
        var facts = texts.mapValues { Fact.string(String(($0 ?? "").prefix(Self.textLimit))) }
        facts["start_position"] = .int(Int64(self.startOrder.firstIndex(of: name) ?? -1))
        facts["needs_backup"] = .bool(finding?.needsBackup ?? false)
        facts["start_group"] = .int(Int64(finding?.startGroup ?? 0))
        facts["restores_writes"] = .bool(finding?.restoresWrites ?? false)
        facts["unknown_brokers"] = .strings(self.unknownBrokers.map { "broker \($0)" })
        facts["answered"] = server.port == .silent || server.isUnresponsive ? nil : .bool(server.port == .open)
        facts["serving"] = server.port == .refused ? .bool(false) : server.isListed.map { .bool($0) }
        facts["member"] = server.isMember.map { .bool($0) }
        return facts
    }

    /// A node with a broker and a ZooKeeper member reports the one that can be repaired now, and the broker first.
    private func reportsMember(on name: NodeName) -> Bool {
        guard let member = self.secondFindings[name], self.focus != .brokers else {
            return false
        }
        guard let broker = self.findings[name] else {
            return true
        }
        // The partition that cuts the broker off also keeps the member out of the quorum.
        return broker.kind == .cutOff ? member.repair == .start : broker.repair == nil && member.repair != nil
    }

    /// One sentence for each fault, the most basic first.
    package var sentences: [String] {
        var seen: Set<String> = []
        let findings = self.observations.servers.compactMap { self[$0] }.filter { seen.insert($0.evidence).inserted }
        let own: [String] = findings.map { finding in
            guard let repair = finding.repair else {
                return "\(finding.evidence)."
            }
            let reason = finding.objection.flatMap { $0 == finding.evidence ? nil : " because \($0)" } ?? ""
            let approval = finding.objection == nil ? "" : ", which needs an approval\(reason)"
            return "\(finding.evidence). Repair: \(repair.rawValue)\(approval)."
        }
        let lacking = self.unknownBrokers.map { "The cluster has a broker \($0), which the inventory lacks." }
        return (self.observations.hasQuorum == false ? ["The quorum is lost."] : [])
            + (self.focus == .offline ? ["Partitions have no leader, and no start gives them one."] : []) + own
            + lacking
    }
}
