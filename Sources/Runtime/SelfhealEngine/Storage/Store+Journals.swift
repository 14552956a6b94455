// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import AuditLog
package import RunCore
package import RunPlan
package import RunStorage
package import RunVocabulary

/// Reads the bindings, events and decisions of runs.
extension Store {
    /// Returns the history of a run; one that has no stored decisions yet is converted in memory.
    ///
    /// Only that conversion uses the `audit` keys. Without them it does not read the audit log, which is faster, and
    /// then lacks the text of the commands that no replay explains. A caller that has the binding saves the time of
    /// decoding it.
    ///
    /// - Throws: `StoreError`, or `ReplayError` naming the record that cannot be read.
    package func journal(
        of run: RunID,
        boundTo known: RunBinding? = nil,
        audit: AuditKeys? = nil
    ) async throws -> RunJournal {
        let row = try await self.run(run.text)
        let binding = try known ?? row.binding
        var reader = DecisionReader(of: binding)
        if let entries = try await self.entries(of: run, with: &reader) {
            return RunJournal(of: binding, entries: entries) { row.bindingDigest }
        }
        var unconverted = try await self.unconverted(row, binding)
        if let audit {
            unconverted.audit = try await self.audited([row.summary], keys: audit)[run] ?? AuditedRun()
        }
        return unconverted.converted()
    }

    /// Returns the entries after the first `skipped`, which `reader` has read, or `nil` if the run is not converted.
    package func entries(
        of run: RunID,
        after skipped: Int = 0,
        with reader: inout DecisionReader
    ) async throws -> [JournalEntry]? {
        var entries: [JournalEntry] = []
        while case let records = try await self.page(of: run, after: skipped + entries.count), !records.isEmpty {
            for record in records {
                guard record.decisions != nil || record.sequence > 1 else {
                    return nil
                }
                entries.append(
                    try record.decoding { event throws(ReplayError) in
                        guard let decisions = record.decisions else {
                            throw ReplayError("its decisions are missing")
                        }
                        return try reader.entry(for: event, record: record.sequence, decisions: decisions)
                    }
                )
            }
        }
        return entries
    }

    /// The events of a run, without the first `skipped`.
    ///
    /// - Throws: `StoreError`, or `ReplayError` naming the record that cannot be read.
    package func events(of run: RunID, after skipped: Int = 0) async throws -> [RunEvent] {
        var events: [RunEvent] = []
        while case let records = try await self.page(of: run, after: skipped + events.count), !records.isEmpty {
            events += try records.map { try $0.decoding { $0 } }
        }
        return events
    }

    /// Returns the binding that a run was started with.
    package func binding(of run: RunID) async throws -> RunBinding {
        try await self.run(run.text).binding
    }

    private func page(of run: RunID, after skipped: Int) async throws(StoreError) -> [JournalRecord] {
        try await self.records(of: run.text, from: Int64(skipped) + 1, limit: JournalLimits.recordsPerRead)
    }
}

extension JournalRecord {
    /// Passes its event to `body`, and names the record in an error.
    fileprivate func decoding<Value>(_ body: (RunEvent) throws(ReplayError) -> Value) throws(ReplayError) -> Value {
        do {
            return try body(
                try RunEvent(EventRecord(kind: self.kind, at: Instant(milliseconds: self.at), body: self.body))
            )
        } catch {
            throw ReplayError("record \(self.sequence) of run \(self.run): \(error.message)")
        }
    }
}

extension RunRow {
    var binding: RunBinding {
        get throws {
            let run = self.summary.id
            do {
                var binding: RunBinding = try JSONDecoding.decode(from: JSON(parsing: self.plan))
                guard binding.plan.format <= Plan.formatVersion else {
                    throw ReplayError(
                        "run \(run) has plan format \(binding.plan.format); use a newer version of Selfheal"
                    )
                }
                if let inventory = self.inventory {
                    binding.inventory = try StoredInventory.decode(inventory.body)
                }
                return binding
            } catch let error as JSONError {
                throw ReplayError("the plan of run \(run) is corrupt: \(error)")
            } catch let error as DecodingError {
                throw ReplayError("the plan of run \(run) cannot be read: \(JSONDecoding.message(for: error))")
            }
        }
    }

    /// The digest of the stored binding with its inventory, or `nil` if ``binding`` fails.
    var bindingDigest: String? {
        let members = try? JSON(parsing: self.plan).members?.map { member in
            guard member.name == "inventory", let inventory = self.inventory else {
                return member
            }
            return JSONMember(member.name, try JSON(parsing: inventory.body))
        }
        return members.map { ContentDigest(ofCanonical: .object($0)).description }
    }
}
