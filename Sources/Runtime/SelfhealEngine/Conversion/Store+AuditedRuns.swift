// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import RunCore
import RunStorage
import RunVocabulary

/// Finds the records of runs in the audit log, which has no index.
extension Store {
    /// The time by which the records may be out of order, as after a change of the clock.
    private static var auditSlack: Int64 { Milliseconds.minutes(60).count }

    /// Reads the log backwards to the creation of the oldest run; a record that is pruned is missing.
    ///
    /// So is one that cannot be decrypted, unless `requiringKey` makes that an error.
    func audited(_ runs: [RunSummary], keys: AuditKeys, requiringKey: Bool = false) async throws -> [RunID: AuditedRun]
    {
        guard let start = runs.map(\.createdAt).min(), let end = runs.map(\.updatedAt).max() else {
            return [:]
        }
        let cipher = try? keys.cipher(creating: false)
        // The records of an unfinished run decide whether it continues, so no clock is trusted to find them.
        let isUnfinished = runs.contains { $0.outcome == nil }
        var cursor = isUnfinished ? .max : try await self.auditNumber(after: end + Self.auditSlack)
        var (found, pending) = ([RunID: AuditedRun](), Set(runs.map(\.id)))
        while !pending.isEmpty, case let rows = try await self.auditRows(.before(cursor)), let last = rows.last {
            for row in rows {
                let record = row.record(decryptedBy: cipher)
                guard record != nil || row.body == nil || !requiringKey else {
                    throw EngineError("audit record \(row.number) cannot be decrypted with \(keys.encryptionFile)")
                }
                guard let json = record.flatMap({ try? JSON(parsing: $0) }),
                    let run = json["run"]?.stringValue, pending.contains(run),
                    let kind = json["kind"]?.stringValue.flatMap(AuditEvent.Kind.init)
                else {
                    continue
                }
                let details = (json["details"]?.members ?? []).map { ($0.name, $0.value.stringValue ?? "") }
                found[RunID(run), default: AuditedRun()].addOlder(
                    kind,
                    Dictionary(details) { $1 },
                    at: Instant(milliseconds: row.at)
                )
                if kind == .runCreated {
                    pending.remove(run)
                }
            }
            // All records before a pruned one are pruned too.
            guard last.body != nil, isUnfinished || last.at >= start - Self.auditSlack else {
                break
            }
            cursor = last.number
        }
        return found
    }

    /// Returns a number before which all records up to a time lie.
    private func auditNumber(after moment: Int64) async throws -> Int64 {
        var (low, high) = (Int64(0), try await self.auditRows(.before(.max)).first?.number ?? 0)
        while high - low > AuditRange.pageSize {
            let middle = (low + high) / 2
            let isLater = try await self.auditRows(.after(middle)).first.map { $0.at > moment } ?? true
            (low, high) = isLater ? (low, middle) : (middle, high)
        }
        return high + 1
    }
}

extension AuditedRun {
    /// Adds a record that precedes all that it has.
    fileprivate mutating func addOlder(_ kind: AuditEvent.Kind, _ details: [String: String], at moment: Instant) {
        switch kind {
        case .commandBegan:
            let command = AuditedCommand(details: details.filter { $0.key != "id" })
            self.commands[EffectID(details["id"] ?? ""), default: []].insert(command, at: 0)
        case .approvalRequested, .questionAsked:
            let (step, message) = (StepKey(details["step"] ?? ""), details["message"] ?? "")
            self.questions.insert(
                Question(step: step, message: message, digest: details["digest"] ?? "", at: moment),
                at: 0
            )
        case .approvalVote, .questionAnswered: self.ignoredVotes[moment] = details["ignored"]
        case .runEnded: self.reason = details["reason"]
        default: break
        }
    }
}
