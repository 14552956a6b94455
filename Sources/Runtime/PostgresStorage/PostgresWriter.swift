// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
import RunVocabulary

/// Commits the groups of a ``WriteQueue``, each in one round trip that checks the term.
struct PostgresWriter {
    private let database: PostgresDatabase
    private let queue: WriteQueue
    /// The term that every transaction requires.
    private let term: UInt64
    private let beforeCommit: (@Sendable () throws -> Void)?
    /// A cache of the chain ends.
    ///
    /// It is valid because this is the only writer of its term, and every append also checks it against the store.
    private var tails: [String: ChainTail] = [:]

    init(_ database: PostgresDatabase, _ queue: WriteQueue, term: UInt64, beforeCommit: (@Sendable () throws -> Void)?)
    {
        self.database = database
        self.queue = queue
        self.term = term
        self.beforeCommit = beforeCommit
    }

    mutating func drain() async {
        while var rest = self.queue.nextGroup()?[...] {
            while !rest.isEmpty {
                let calls = Array(rest.prefix(Self.independentCount(of: rest)))
                do {
                    for (call, refusal) in zip(calls, try await self.commit(calls.map(\.work))) {
                        call.completion(refusal)
                    }
                    rest = rest.dropFirst(calls.count)
                } catch {
                    let fault = StoreError.writing(error)
                    self.queue.fail(with: fault)
                    for call in rest {
                        call.completion(fault)
                    }
                    break
                }
            }
        }
    }

    /// Counts the leading writes that can be encoded without knowing each other's results.
    private static func independentCount(of calls: ArraySlice<WriteQueue.Call>) -> Int {
        var runs: Set<String> = []
        var addsAlerts = false
        return calls.prefix { call in
            switch call.work.core {
            case .acceptAlerts: addsAlerts = true
            case .resolveAlerts:
                defer { addsAlerts = true }
                return !addsAlerts
            default: break
            }
            return call.work.run.map { runs.insert($0).inserted } ?? true
        }.count
    }

    /// Returns each write's refusal, or `nil` if it is durable.
    private mutating func commit(_ writes: [StoreWrite]) async throws -> [StoreError?] {
        let stored = try await self.uncachedTails(for: writes)
        var refusals: [StoreError?] = []
        var encodings: [WriteEncoding] = []
        for write in writes {
            let tail = write.run.flatMap { self.tails[$0] ?? stored[$0] }
            var encoding = WriteEncoding(tail: tail, waiting: try await self.waitingAlerts(for: write))
            refusals.append(try encoding.add(write))
            encodings.append(encoding)
        }
        let argument = JSON.array(zip(encodings, refusals).map { $1 == nil ? $0.json : .object([]) })
        try self.beforeCommit?()
        let results = try await self.database.query(
            "SELECT * FROM selfheal_write($1, $2)",
            ["\(Int64(bitPattern: self.term))", argument.text]
        )
        for result in results {
            guard let index = result.number("item").map(Int.init), writes.indices.contains(index) else {
                continue
            }
            refusals[index] = try Self.deliver(result, of: writes[index])
        }
        if self.tails.count >= JournalLimits.cachedRuns {
            self.tails.removeAll(keepingCapacity: true)
        }
        for (index, write) in writes.enumerated() {
            if let run = write.run {
                self.tails[run] = refusals[index] == nil ? encodings[index].tail : nil
            }
        }
        return refusals
    }

    /// Passes the server's answer to a write's callback, or returns its refusal.
    private static func deliver(_ result: PostgresDatabase.Row, of write: StoreWrite) throws -> StoreError? {
        switch result["refusal"] {
        case nil: break
        case "duplicate": return .duplicateRun(write.run ?? "")
        case "answered": return .alertAnswered
        default:
            if case .addDecisions(_, let run) = write.core {
                return .unknownRun(run)
            }
            return .unknownRun(write.run ?? "")
        }
        let reply = try JSON(parsing: result.text("reply"))
        switch write.core {
        case .acceptAlerts(_, let taken): taken((reply.arrayValue ?? []).map(\.intValue))
        case .resolveAlerts(_, _, let areNew): areNew((reply.arrayValue ?? []).map { $0.boolValue == true })
        case .pruneRun(_, let isGone): isGone(reply.boolValue == true)
        default: break
        }
        return nil
    }

    private func uncachedTails(for writes: [StoreWrite]) async throws(StoreError) -> [String: ChainTail] {
        let runs = writes.filter { if case .append = $0.core { true } else { false } }
            .compactMap(\.run).filter { self.tails[$0] == nil }
        guard !runs.isEmpty else {
            return [:]
        }
        let sql = "SELECT id, sequence, checksum FROM selfheal_run WHERE id = ANY (\(SQL.texts("$1")))"
        var tails: [String: ChainTail] = [:]
        for row in try await self.database.query(sql, [SQL.list(runs)]) {
            let checksum = UInt64(bitPattern: row.number("checksum") ?? 0)
            tails[row.text("id")] = ChainTail(sequence: row.number("sequence") ?? 0, checksum: checksum)
        }
        return tails
    }

    private func waitingAlerts(for write: StoreWrite) async throws(StoreError) -> [String: [String]] {
        guard case .resolveAlerts(let ends, _, _) = write.core else {
            return [:]
        }
        let rows = try await self.database.query(
            "SELECT DISTINCT subject, began FROM selfheal_alert WHERE subject = ANY (\(SQL.texts("$1"))) AND answer IS NULL",
            [SQL.list(ends.map(\.subject))]
        )
        return Dictionary(grouping: rows) { $0.text("subject") }.mapValues { $0.map { $0.text("began") } }
    }
}

/// Passes a list of texts as one parameter.
enum SQL {
    static func list(_ texts: [String]) -> String {
        JSON.array(texts.map { .stored($0) }).text
    }

    /// The expression that turns such a parameter into an array.
    static func texts(_ parameter: String) -> String {
        "ARRAY(SELECT jsonb_array_elements_text(\(parameter)))"
    }
}
