// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunStorage
import RunVocabulary

/// The end of a run's record chain.
struct ChainTail {
    var sequence: Int64
    var checksum: UInt64
}

/// Encodes one write as an element of the argument of `selfheal_write`.
struct WriteEncoding {
    /// The end of the run's chain: before the write as an input, and after it once the write is encoded.
    private(set) var tail: ChainTail?
    /// The start times of the waiting alerts, by subject, for a write that resolves alerts.
    private let waiting: [String: [String]]
    private var members: [JSONMember] = []

    init(tail: ChainTail?, waiting: [String: [String]]) {
        self.tail = tail
        self.waiting = waiting
    }

    var json: JSON { .object(self.members) }

    /// Encodes a write, or returns the reason why it is refused.
    mutating func add(_ write: StoreWrite?) throws -> StoreError? {
        let limit = JSON.int(Int64(JournalLimits.recordsPerTransaction))
        switch write {
        case nil: break
        case .createRun(let row, let first, let alert, let settings):
            self.create(row, answering: alert)
            self.set(settings)
            if !first.isEmpty {
                if let gap = first.gap(after: 0, of: row.summary.id) {
                    return gap
                }
                self.members.append(JSONMember("first", self.append(first, nil, to: row.summary.id)))
            }
        case .append(let records, let update):
            let run = write?.run ?? ""
            guard let tail = self.tail else {
                return .unknownRun(run)
            }
            if let gap = records.gap(after: tail.sequence, of: run) {
                return gap
            }
            self.begin("append", self.append(records, update, to: run))
        case .addDecisions(let rows, let run):
            self.begin("add_decisions", ["id": .stored(run), "decisions": .array(rows.map(Self.decision))])
        case .setSetting(let key, let value): self.set([StoreSetting(key: key, value: value)])
        case .acceptAlerts(let rows, _): self.begin("accept_alerts", ["alerts": .array(rows.map(Self.alert))])
        case .answerAlerts(let numbers, let answer):
            self.begin("answer_alerts", ["numbers": .array(numbers.map { .int($0) }), "answer": .stored(answer)])
        case .resolveAlerts(let ends, let answer, _): self.resolve(ends, answer)
        case .pruneAlerts(let moment): self.begin("prune_alerts", ["before": .int(moment), "limit": limit])
        case .pruneRun(let number, _):
            self.begin("prune_run", ["number": .int(number), "limit": .int(Int64(Pruning.recordsPerSlice))])
        case .pruneTombstones(let moment): self.begin("prune_tombstones", ["before": .int(moment), "limit": limit])
        case .pruneAudit(let numbers, let setting):
            self.begin("prune_audit", ["first": .int(numbers.lowerBound), "last": .int(numbers.upperBound)])
            self.set([setting])
        case .pruneOutbox(let moment, let count):
            self.begin("prune_outbox", ["before": .int(moment), "keeping": .int(Int64(max(count, 0)))])
        case .audited(let write, let rows):
            let audit = rows.map { JSON.array([.int($0.at), .stored($0.hash), .stored($0.body)]) }
            self.members += rows.isEmpty ? [] : [JSONMember("audit", .array(audit))]
            return try self.add(write)
        case .notifying(let write, let changes):
            self.members.append(JSONMember("outbox", .array(try Self.changes(changes))))
            return try self.add(write)
        }
        return nil
    }

    private mutating func begin(_ name: String, _ arguments: JSON) {
        self.members += [JSONMember("write", .string(name))] + (arguments.members ?? [])
    }

    private mutating func set(_ settings: [StoreSetting]) {
        let values = settings.map { JSONMember($0.key.withoutZeros, .string($0.value)) }
        self.members += values.isEmpty ? [] : [JSONMember("settings", .object(values))]
    }

    private mutating func create(_ row: RunRow, answering alert: Int64?) {
        let run = row.summary
        let checksum = RecordChecksum.start(of: run)
        self.tail = ChainTail(sequence: 0, checksum: checksum)
        let arguments: JSON = [
            "id": .stored(run.id), "runbook": .string(run.runbook), "title": .string(run.title),
            "plan_digest": .string(run.planDigest), "requested_by": .string(run.requestedBy),
            "created_at": .int(run.createdAt), "parameters": .string(run.parameters),
            "locks": .stored(run.locks.joined(separator: "\n")), "state": .string(run.state),
            "outcome": .stored(run.outcome), "updated_at": .int(run.updatedAt),
            "checksum": .int(Int64(bitPattern: checksum)), "alert": .stored(alert),
            "plan": .string(String(decoding: row.plan, as: UTF8.self)), "source": .string(row.source),
            "inventory_digest": .stored(row.inventory?.digest), "inventory": .stored(row.inventory?.body),
        ]
        self.begin("create_run", arguments)
    }

    private mutating func append(_ records: [JournalRecord], _ update: RunUpdate?, to run: String) -> JSON {
        let start = self.tail ?? ChainTail(sequence: 0, checksum: 0)
        var end = start
        var decisions: [DecisionRow] = []
        let rows = records.map { record -> JSON in
            end = ChainTail(sequence: record.sequence, checksum: RecordChecksum.next(after: end.checksum, record))
            if let body = record.decisions {
                decisions.append(DecisionRow(sequence: record.sequence, body: body, recordChecksum: end.checksum))
            }
            return [
                .int(record.sequence), .int(record.at), .int(Int64(bitPattern: end.checksum)), .stored(record.kind),
                .string(String(decoding: record.body, as: UTF8.self)),
            ]
        }
        // An ended run gets few more records, and may be pruned.
        self.tail = update?.outcome == nil ? end : nil
        return [
            "id": .stored(run), "after": .int(start.sequence), "sequence": .int(end.sequence),
            "checksum": .int(Int64(bitPattern: end.checksum)),
            "updated_at": .stored(update?.updatedAt ?? records.last?.at), "state": .stored(update?.state),
            "outcome": .stored(update?.outcome), "records": .array(rows),
            "decisions": .array(decisions.map(Self.decision)),
        ]
    }

    private static func decision(_ row: DecisionRow) -> JSON {
        [.int(row.sequence), .int(row.checksum), .string(String(decoding: row.body, as: UTF8.self))]
    }

    /// The server cannot call an end's predicate, so it gets the start times for which that is true.
    private mutating func resolve(_ ends: [AlertEnd], _ answer: String) {
        let known = Dictionary(grouping: ends.flatMap(\.known), by: \.subject)
        let encoded = ends.map { end -> JSON in
            let starts = (self.waiting[end.subject.withoutZeros] ?? []) + (known[end.subject] ?? []).map(\.began)
            return [
                "subject": .stored(end.subject), "known": .array(end.known.map(Self.alert)),
                "delivery": end.delivery.map(Self.alert) ?? .null, "reopens": .array(end.reopens.map { .stored($0) }),
                "ends": .array(starts.filter(end.ends).map { .string($0) }),
            ]
        }
        self.begin("resolve_alerts", ["ends": .array(encoded), "answer": .stored(answer)])
    }

    private static func alert(_ row: AlertRow) -> JSON {
        [
            "runbook": .stored(row.runbook), "subject": .stored(row.subject), "began": .string(row.began),
            "at": .int(row.at), "body": .string(row.body), "delivery": .stored(row.delivery),
            "is_repeated": .bool(row.isRepeated),
        ]
    }

    private static func changes(_ changes: OutboxChanges) throws -> [JSON] {
        var list: [JSON] = []
        for (key, moment) in changes.cancelled {
            list.append(["change": "cancel", "key": .stored(key), "at": .int(moment.milliseconds)])
        }
        for id in changes.retried {
            list.append(["change": "retry", "id": .stored(id)])
        }
        for row in changes.added {
            list.append([
                "change": "add", "id": .stored(row.id), "cluster": .stored(row.cluster),
                "channel": .stored(row.channel),
                "incident": .stored(row.message.incident), "escalation": .stored(row.escalation),
                "due_at": .int(row.dueAt.milliseconds), "body": .string(try JSONEncoding.encode(row).text),
            ])
        }
        for row in changes.updated {
            list.append([
                "change": "update", "number": .int(row.number), "state": .string(row.state.rawValue),
                "ended_at": .stored(row.endedAt?.milliseconds), "body": .string(try JSONEncoding.encode(row).text),
            ])
        }
        for thread in changes.threads {
            list.append([
                "change": "thread", "incident": .stored(thread.incident), "channel": .stored(thread.channel),
                "state": .stored(thread.state),
            ])
        }
        for (name, status) in changes.statuses {
            list.append([
                "change": "status", "name": .stored(name), "body": .string(try JSONEncoding.encode(status).text),
            ])
        }
        return list
    }
}

extension JSON {
    static func stored(_ text: String?) -> JSON {
        text.map { .string($0.withoutZeros) } ?? .null
    }

    static func stored(_ number: Int64?) -> JSON {
        number.map { .int($0) } ?? .null
    }
}

extension StoreWrite {
    /// The write without its audit records and notifications.
    var core: StoreWrite? {
        switch self {
        case .audited(let write, _), .notifying(let write, _): write?.core
        default: self
        }
    }

    /// The run whose journal the write extends.
    var run: String? {
        switch self.core {
        case .createRun(let row, _, _, _): row.summary.id
        case .append(let records, let update): records.first?.run ?? update?.run
        default: nil
        }
    }
}
