// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
import RunStorage

/// The tables and their migrations.
///
/// Never edit a released migration. Append a new one instead.
enum StoreSchema {
    /// Marks the file as ours (`file selfheal.db` shows it): the letters `SHRB`.
    static let applicationID = 0x5348_5242

    /// The migrations in order.
    ///
    /// The first creates version 1.
    static let steps: [String] = [
        """
        CREATE TABLE store (
            only INTEGER PRIMARY KEY CHECK (only = 1),
            term INTEGER NOT NULL
        ) STRICT;
        INSERT INTO store (only, term) VALUES (1, 0);

        CREATE TABLE setting (
            key TEXT PRIMARY KEY,
            value TEXT NOT NULL
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE run (
            number INTEGER PRIMARY KEY,
            id TEXT NOT NULL UNIQUE,
            runbook TEXT NOT NULL,
            title TEXT NOT NULL,
            plan_digest TEXT NOT NULL,
            requested_by TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            parameters TEXT NOT NULL,
            locks TEXT NOT NULL,
            state TEXT NOT NULL,
            outcome TEXT,
            updated_at INTEGER NOT NULL,
            sequence INTEGER NOT NULL,
            checksum INTEGER NOT NULL
        ) STRICT;
        CREATE INDEX run_unfinished ON run (number) WHERE outcome IS NULL;

        CREATE TABLE run_text (
            run INTEGER PRIMARY KEY REFERENCES run (number),
            plan TEXT NOT NULL,
            source TEXT NOT NULL
        ) STRICT;

        CREATE TABLE record (
            number INTEGER PRIMARY KEY,
            run INTEGER NOT NULL REFERENCES run (number),
            sequence INTEGER NOT NULL,
            at INTEGER NOT NULL,
            kind TEXT NOT NULL,
            body TEXT NOT NULL,
            checksum INTEGER NOT NULL
        ) STRICT;
        CREATE UNIQUE INDEX record_order ON record (run, sequence);
        """,
        """
        CREATE TABLE alert (
            number INTEGER PRIMARY KEY,
            runbook TEXT NOT NULL,
            subject TEXT NOT NULL,
            began TEXT NOT NULL,
            at INTEGER NOT NULL,
            body TEXT NOT NULL,
            run TEXT,
            answer TEXT,
            UNIQUE (runbook, subject, began)
        ) STRICT;
        CREATE INDEX alert_waiting ON alert (number) WHERE answer IS NULL;
        CREATE INDEX alert_subject ON alert (subject) WHERE answer IS NULL;
        CREATE INDEX alert_at ON alert (at);
        """,
        // Texts that many runs share are stored once. Runs of earlier versions have none and keep everything in their
        // plan.
        """
        CREATE TABLE shared_text (
            number INTEGER PRIMARY KEY,
            digest TEXT NOT NULL UNIQUE,
            body TEXT NOT NULL
        ) STRICT;
        ALTER TABLE run_text ADD COLUMN inventory INTEGER REFERENCES shared_text (number);
        CREATE INDEX run_text_inventory ON run_text (inventory);
        """,
        // The audit log has no index, so that a record adds only one page to its transaction.
        """
        CREATE TABLE audit (
            number INTEGER PRIMARY KEY,
            at INTEGER NOT NULL,
            hash TEXT NOT NULL,
            body TEXT
        ) STRICT;
        CREATE TRIGGER audit_no_delete BEFORE DELETE ON audit
            BEGIN SELECT RAISE(ABORT, 'the audit log is append-only'); END;
        CREATE TRIGGER audit_no_update BEFORE UPDATE ON audit
            WHEN NEW.number <> OLD.number OR NEW.at <> OLD.at OR NEW.hash <> OLD.hash OR NEW.body IS NOT NULL
            BEGIN SELECT RAISE(ABORT, 'the audit log is append-only'); END;
        """,
        // The delivery loop reads new rows by number, so AUTOINCREMENT keeps numbers from being reused.
        """
        CREATE TABLE outbox (
            number INTEGER PRIMARY KEY AUTOINCREMENT,
            id TEXT NOT NULL UNIQUE,
            cluster TEXT,
            channel TEXT NOT NULL,
            incident TEXT NOT NULL,
            escalation TEXT,
            due_at INTEGER NOT NULL,
            state TEXT NOT NULL,
            ended_at INTEGER,
            body TEXT NOT NULL
        ) STRICT;
        CREATE INDEX outbox_state ON outbox (state);
        CREATE INDEX outbox_incident ON outbox (incident);
        CREATE INDEX outbox_escalation ON outbox (escalation) WHERE escalation IS NOT NULL;

        CREATE TABLE outbox_thread (
            incident TEXT NOT NULL,
            channel TEXT NOT NULL,
            state TEXT,
            PRIMARY KEY (incident, channel)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE outbox_channel (
            name TEXT PRIMARY KEY,
            body TEXT NOT NULL
        ) STRICT, WITHOUT ROWID;
        """,
        // Without a rowid the table needs no index, so that a row usually adds only one page to its transaction.
        """
        CREATE TABLE decision (
            run INTEGER NOT NULL REFERENCES run (number),
            sequence INTEGER NOT NULL,
            checksum INTEGER NOT NULL,
            body TEXT NOT NULL,
            PRIMARY KEY (run, sequence)
        ) STRICT, WITHOUT ROWID;
        """,
    ]

    static var version: Int { steps.count }
    /// The oldest version that can be read without a migration; its audit log is empty.
    static let oldestReadable = 3
    static let firstWithAudit = 4
    static let firstWithOutbox = 5
    static let firstWithDecisions = 6

    /// The indexes for filtered pages of runs.
    ///
    /// They change no result, so they need no schema version. A run adds to them only when it is created and when it ends.
    private static let listingIndexes = """
        CREATE INDEX IF NOT EXISTS run_runbook ON run (runbook);
        CREATE INDEX IF NOT EXISTS run_outcome ON run (outcome) WHERE outcome IS NOT NULL;
        CREATE INDEX IF NOT EXISTS run_runbook_outcome ON run (runbook, outcome) WHERE outcome IS NOT NULL;
        CREATE INDEX IF NOT EXISTS run_ended_in_doubt ON run (number) WHERE state = 'ended_in_doubt';
        """

    /// Brings an empty or older database to the version this engine knows, in one transaction.
    ///
    /// A store that was moved to another place keeps its version.
    static func migrate(_ database: Database, path: String, to version: Int = Self.version) throws {
        try database.inTransaction(.immediate) {
            let found = try self.inspect(database, path: path)
            guard found < version, try self.destination(database) == nil else {
                try database.execute(sql: self.listingIndexes)
                return .commit
            }
            for step in self.steps[found..<version] {
                try database.execute(sql: step)
            }
            try database.execute(sql: self.listingIndexes)
            try database.execute(sql: "PRAGMA application_id = \(self.applicationID)")
            try database.execute(sql: "PRAGMA user_version = \(version)")
            return .commit
        }
    }

    /// Returns the schema version, or 0 for an empty file.
    ///
    /// Throws if the file is not ours or is newer than this engine.
    static func inspect(_ database: Database, path: String) throws -> Int {
        let application = try Int.fetchOne(database, sql: "PRAGMA application_id") ?? 0
        let found = try Int.fetchOne(database, sql: "PRAGMA user_version") ?? 0
        guard application == self.applicationID else {
            let tables = try Int.fetchOne(database, sql: "SELECT count(*) FROM sqlite_schema") ?? 0
            guard application == 0, found == 0, tables == 0 else {
                throw StoreError(.foreignFile, "\(path) is a SQLite database, but not a Selfheal store")
            }
            return 0
        }
        guard (0...self.version).contains(found) else {
            throw StoreError(
                .schemaTooNew(found: found, known: self.version),
                "\(path) was written by a newer Selfheal (schema \(found); this version supports "
                    + "\(self.version)) and was not changed; use the newer version"
            )
        }
        return found
    }

    /// Returns the place to which the store was migrated, if it was.
    static func destination(_ database: Database) throws -> String? {
        try database.tableExists("migrated") ? String.fetchOne(database, sql: "SELECT destination FROM migrated") : nil
    }

    static func refuseIfMigrated(_ database: Database, path: String) throws {
        if let destination = try self.destination(database) {
            throw StoreError.migrated(path, to: destination)
        }
    }

    /// Begins a new engine's term.
    static func startTerm(_ database: Database) throws -> UInt64 {
        try database.execute(sql: "UPDATE store SET term = term + 1")
        return try self.term(database)
    }

    static func term(_ database: Database) throws -> UInt64 {
        guard let term = try Int64.fetchOne(database, sql: "SELECT term FROM store") else {
            throw StoreError(.foreignFile, "the store's term is missing; restore the store from a backup")
        }
        return UInt64(bitPattern: term)
    }
}
