// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import ControlAPI
import RunStorage
import RunVocabulary
import SelfhealEngine

/// Searches the audit log by reading it, because its records may be encrypted.
extension AuditTrail {
    private static let defaultPageSize = 50
    private static let maxPageSize = 500
    /// The most records that one request reads.
    private static let scanLimit = 20_000

    func search(_ query: AuditQuery) async throws -> AuditPage {
        let limit = query.limit ?? Self.defaultPageSize
        guard (1...Self.maxPageSize).contains(limit) else {
            throw ControlFailure(.invalid, "'limit' must be from 1 to \(Self.maxPageSize)")
        }
        let cipher = try self.keys.cipher(creating: false)
        var (found, cursor) = ([AuditEntry](), query.before ?? .max)
        for _ in 0..<Self.scanLimit / AuditRange.pageSize {
            let rows = try await self.store.auditRows(.before(Int64(cursor)))
            for row in rows {
                // All older records are pruned too.
                guard row.body != nil else {
                    return AuditPage(records: found, next: nil)
                }
                if case let entry = AuditEntry(row, cipher), query.matches(entry) {
                    guard found.count < limit else {
                        return AuditPage(records: found, next: cursor)
                    }
                    found.append(entry)
                }
                cursor = Int(row.number)
            }
            guard rows.count == AuditRange.pageSize else {
                return AuditPage(records: found, next: nil)
            }
        }
        return AuditPage(records: found, next: cursor)
    }
}

extension AuditEntry {
    fileprivate init(_ row: AuditRow, _ cipher: AuditCipher?) {
        let json = row.record(decryptedBy: cipher).flatMap { try? JSON(parsing: $0) }
        let details = (json?["details"]?.members ?? []).map { ($0.name, $0.value.stringValue ?? "") }
        self.init(
            number: Int(row.number),
            at: row.at,
            kind: json?["kind"]?.stringValue ?? "unreadable",
            actor: json?["actor"]?.stringValue ?? "",
            run: json?["run"]?.stringValue,
            details: Dictionary(details) { first, _ in first }
        )
    }
}

extension AuditQuery {
    /// Whether a record matches; checkpoints match only if their kind is asked for.
    fileprivate func matches(_ entry: AuditEntry) -> Bool {
        let kind = self.kind ?? ""
        if self.hidesAccess, kind.isEmpty, entry.kind == "access.granted" || entry.kind == "access.anonymous" {
            return false
        }
        guard kind.isEmpty ? entry.kind != AuditEvent.Kind.checkpoint.rawValue : entry.kind.hasPrefix(kind),
            ["", entry.actor].contains(self.actor ?? ""), (entry.run ?? "").hasPrefix(self.run ?? "")
        else {
            return false
        }
        guard let text = self.text?.lowercased(), !text.isEmpty else {
            return true
        }
        let fields = [entry.kind, entry.actor, entry.run ?? ""] + entry.details.values
        return fields.contains { $0.lowercased().contains(text) }
    }
}
