// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Rejects work that the store could not return unchanged, before it is queued.
enum WriteValidator {
    static func check(_ records: [JournalRecord], of run: String) throws(StoreError) {
        guard records.count <= JournalLimits.recordsPerAppend else {
            throw .invalid(
                "run \(run): \(records.count) records in one call; \(JournalLimits.recordsPerAppend) is the limit"
            )
        }
        let bytes = StoreWrite.Weight(records).bytes
        guard records.count == 1 || bytes <= JournalLimits.bytesPerAppend else {
            throw .invalid("run \(run): \(bytes) bytes in one call; \(JournalLimits.bytesPerAppend) is the limit")
        }
        for record in records {
            guard record.run == run else {
                throw .invalid("records of the runs \(run) and \(record.run) in one call; append them separately")
            }
            let name = "run \(run), record \(record.sequence)"
            try self.check("\(name): its kind", record.kind, upTo: JournalLimits.kindBytes)
            guard record.body.count <= JournalLimits.bodyBytes else {
                throw .invalid(
                    "\(name): its body has \(record.body.count) bytes; \(JournalLimits.bodyBytes) is the limit"
                )
            }
            try self.checkText("\(name): its body", record.body)
            if let decisions = record.decisions {
                try self.check(decisions: [decisions], of: name)
            }
        }
    }

    static func check(decisions: [[UInt8]], of name: String) throws(StoreError) {
        let bytes = decisions.reduce(0) { $0 + $1.count }
        guard bytes <= JournalLimits.bodyBytes else {
            throw .invalid("\(name): its decisions have \(bytes) bytes; \(JournalLimits.bodyBytes) is the limit")
        }
        for body in decisions {
            try self.checkText("\(name): a decision", body)
        }
    }

    static func check(_ row: RunRow) throws(StoreError) {
        let run = row.summary
        try self.check("a run's identifier", run.id, upTo: JournalLimits.identifierBytes)
        let name = "run \(run.id)"
        guard row.plan.count <= JournalLimits.planBytes, row.source.utf8.count <= JournalLimits.planBytes else {
            throw .invalid(
                "\(name): the runbook or its compiled plan exceeds \(JournalLimits.planBytes) bytes; split the runbook"
            )
        }
        try self.checkText("\(name): its plan", row.plan)
        if let inventory = row.inventory {
            guard inventory.body.utf8.count <= JournalLimits.planBytes, !inventory.body.utf8.contains(0) else {
                throw .invalid(
                    "\(name): its inventory is larger than \(JournalLimits.planBytes) bytes, or has a zero byte"
                )
            }
        }
        guard run.parameters.utf8.count <= JournalLimits.valueBytes else {
            throw .invalid("\(name): its parameters are larger than \(JournalLimits.valueBytes) bytes")
        }
        guard run.locks.allSatisfy({ !$0.isEmpty && !$0.utf8.contains(UInt8(ascii: "\n")) }) else {
            throw .invalid("\(name): a lock's name is empty or contains a line break")
        }
        for text in [run.runbook, run.title, run.planDigest, run.requestedBy, run.state, run.parameters, row.source] {
            try self.checkText(name, Array(text.utf8))
        }
    }

    static func check(_ update: RunUpdate, of run: String) throws(StoreError) {
        guard update.run == run else {
            throw .invalid("an update of run \(update.run) came with records of run \(run)")
        }
        try self.check("run \(run): its state", update.state, upTo: JournalLimits.kindBytes)
        if let outcome = update.outcome {
            try self.check("run \(run): its outcome", outcome, upTo: JournalLimits.kindBytes)
        }
    }

    static func check(setting key: String, _ value: String) throws(StoreError) {
        try self.check("a setting's key", key, upTo: JournalLimits.identifierBytes)
        guard value.utf8.count <= JournalLimits.valueBytes else {
            throw .invalid("setting '\(key)' is larger than \(JournalLimits.valueBytes) bytes")
        }
        try self.checkText("setting '\(key)'", Array(value.utf8))
    }

    static func check(_ alert: AlertRow) throws(StoreError) {
        try self.check("an alert's runbook", alert.runbook, upTo: JournalLimits.identifierBytes)
        try self.check("an alert's subject", alert.subject, upTo: JournalLimits.identifierBytes)
        guard alert.began.utf8.count <= JournalLimits.identifierBytes, alert.body.utf8.count <= JournalLimits.valueBytes
        else {
            throw .invalid("an alert for '\(alert.runbook)' is too long")
        }
        try self.checkText("an alert's start time", Array(alert.began.utf8))
        try self.checkText("an alert's body", Array(alert.body.utf8))
    }

    private static func check(_ name: String, _ text: String, upTo limit: Int) throws(StoreError) {
        guard (1...limit).contains(text.utf8.count) else {
            throw .invalid("\(name) must have 1 to \(limit) bytes, and has \(text.utf8.count)")
        }
    }

    /// Checks that text is UTF-8 without zero bytes, at which SQLite may truncate it and which PostgreSQL refuses.
    private static func checkText(_ name: String, _ bytes: [UInt8]) throws(StoreError) {
        guard let text = String(validating: bytes, as: UTF8.self), !text.containsBytes(of: "\0") else {
            throw .invalid("\(name) is not UTF-8 text, or contains a zero byte")
        }
    }
}
