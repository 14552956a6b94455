// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Replaces many rows with a summary.
extension ChannelQueue {
    /// Groups the waiting routine messages, if there are more than the channel's threshold.
    ///
    /// An incident that also has another message waiting is left out, so that it keeps its order.
    mutating func groupStorm(at now: Instant, _ out: inout Decisions) {
        guard let threshold = self.policy?.groupAbove, self.entries.count > threshold, !self.status.isFailing(at: now)
        else {
            return
        }
        var candidates: [Int] = []
        var excluded: Set<String> = []
        for index in self.entries.indices {
            let (row, isSending) = (self.entries[index].row, self.entries[index].isSending)
            guard isSending || self.isWaiting(index, at: now) && !row.message.kind.isFollowUp else {
                continue
            }
            if row.isRoutine, !isSending, !row.mayHaveArrived, row.remainingRecipients.isEmpty {
                candidates.append(index)
            } else if !isSending || !row.isRoutine {
                excluded.insert(row.message.incident)
            }
        }
        let members = candidates.filter { !excluded.contains(self.entries[$0].row.message.incident) }
        if members.count > threshold {
            self.group(members, at: now, &out)
        }
    }

    /// Groups the critical notices that the daemon's rate limit suppressed, so that a summary lists each of them.
    mutating func groupSuppressedRows(at now: Instant, _ out: inout Decisions) {
        let members = self.entries.indices.filter {
            self.entries[$0].row.origin == .suppressed && self.entries[$0].row.state == .pending
        }
        guard members.contains(where: { self.entries[$0].row.isDue(at: now) }) else {
            return
        }
        for start in stride(from: 0, to: members.count, by: OutboxLimits.summaryLines) {
            self.group(Array(members[start...].prefix(OutboxLimits.summaryLines)), at: now, &out)
        }
    }

    private mutating func group(_ members: [Int], at now: Instant, _ out: inout Decisions) {
        let rows = members.map { self.entries[$0].row }
        let id = "summary-\(ContentDigest(of: Array(rows.map(\.id).joined(separator: "\n").utf8)).short)"
        var lines = ["Summary of \(rows.count.counted("notification")). For details: selfheal notify queue --all"]
        for message in rows.prefix(OutboxLimits.summaryLines).map(\.message) {
            let subject = message.run == OutboxMessage.noRun ? message.runbook : "\(message.runbook) \(message.run)"
            lines.append("- \(subject.prefix(100)): \(message.headline(bytes: OutboxLimits.summaryLineBytes))")
        }
        if rows.count > OutboxLimits.summaryLines {
            lines.append("- and \(rows.count - OutboxLimits.summaryLines) more")
        }
        let severities = Set(rows.map(\.message.severity))
        var message = OutboxMessage(
            id: id,
            incident: id,
            runbook: "summary",
            title: "Selfheal: \(rows.count.counted("notification"))",
            severity: [.critical, .warning].first(where: severities.contains) ?? .info,
            text: lines.joined(separator: "\n"),
            at: now
        )
        message.isQuiet = rows.allSatisfy { $0.message.isQuiet == true } ? true : nil
        message.purpose = rows.contains { $0.message.purpose == .requested } ? .requested : nil
        let summary = OutboxRow(message, to: self.name, origin: .summary)
        out.changes.added.append(summary)
        for index in members {
            self.entries[index].row.summary = summary.id
            self.end(index, as: .grouped, at: now, &out)
            out.events.append(OutboxEvent(kind: .grouped, row: self.entries[index].row))
        }
    }
}
