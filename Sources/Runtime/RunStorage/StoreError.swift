// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An error from the store.
package struct StoreError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// Another engine holds this directory.
        ///
        /// Its pid is included if it could be read.
        case heldByAnotherEngine(pid: Int32?)
        /// The directory is a link, belongs to another user, or is writable by others.
        case unsafeDirectory
        /// The directory or a file in it could not be created or opened.
        case cannotOpen
        /// There is no store in this directory yet.
        case noStore
        /// The file is not a Selfheal store.
        case foreignFile
        case schemaTooNew(found: Int, known: Int)
        case schemaTooOld(found: Int, known: Int)
        /// SQLite rejected a setting that durability depends on.
        case notDurable
        /// A write failed, and the store accepts no more.
        ///
        /// See ``WriteQueue``.
        case writeFailed(WriteFailure)
        case readFailed
        /// The database server did not answer or did not confirm a commit, which may still take effect.
        case unreachable
        /// The database server refused a login or a statement.
        case rejected(sqlState: String)
        /// The store was migrated to another place, and must not be used.
        case migrated
        /// The target of a copy already holds data.
        case notEmpty
        /// The audit keys of this instance differ from those of the others.
        case wrongAuditKey
        /// The records do not follow the run's last one; that run must stop.
        case sequenceConflict(run: String, expected: Int64, found: Int64)
        /// A record is corrupt or missing.
        case corrupt(run: String, sequence: Int64)
        case unknownRun(String)
        case duplicateRun(String)
        /// The alert that a run should answer has an answer already.
        case alertAnswered
        case ambiguousRun(prefix: String)
        /// A value is too long, empty or not text.
        case invalid
        /// The store was opened for reading.
        case readOnly
        /// The store was closed by its owner.
        case closed
    }

    package enum WriteFailure: String, Hashable, Sendable {
        case diskFull
        case inputOutput
        case notWritable
        case damagedFile
        /// Another process kept the database locked, which an engine's lock should have prevented.
        case heldElsewhere
        /// Another engine has started a later term.
        case fenced
        case unreachable
        case other
    }

    package var code: Code
    /// A description of the error and what an operator can do about it, including the path or run.
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { self.message }
}

extension StoreError {
    package static func sequenceConflict(run: String, expected: Int64, found: Int64) -> Self {
        Self(
            .sequenceConflict(run: run, expected: expected, found: found),
            "run \(run): expected record \(expected) after record \(expected - 1), but got record \(found); "
                + "the run must stop"
        )
    }

    package static func corrupt(run: String, sequence: Int64, _ detail: String) -> Self {
        Self(
            .corrupt(run: run, sequence: sequence),
            "run \(run), record \(sequence): \(detail); the run cannot be continued from this store"
        )
    }

    package static func unknownRun(_ run: String) -> Self {
        Self(.unknownRun(run), "there is no run '\(run)' in this store")
    }

    package static func duplicateRun(_ run: String) -> Self {
        Self(.duplicateRun(run), "there is already a run '\(run)' in this store")
    }

    package static let alertAnswered = Self(.alertAnswered, "its alert has already been handled or has resolved")

    package static func changedElsewhere(run: String) -> Self {
        Self(
            .writeFailed(.heldElsewhere),
            "run \(run) was changed by another process while this engine held the store's lock; stop the other process"
        )
    }

    package static func readOnly(_ store: String) -> Self {
        Self(.readOnly, "the store \(store) was opened read-only")
    }

    package static func migrated(_ store: String, to destination: String) -> Self {
        Self(
            .migrated,
            "the store \(store) was migrated to \(destination); change 'store:' in the configuration to use that"
        )
    }

    package static func unmigrated(_ store: String, found: Int, known: Int) -> Self {
        Self(
            .schemaTooOld(found: found, known: known),
            "\(store) has the older schema \(found); start the engine once to migrate it"
        )
    }

    package static func notEmpty(_ store: String) -> Self {
        Self(.notEmpty, "\(store) already holds a store, and was not changed; the target must be empty")
    }

    package static func invalid(_ message: String) -> Self {
        Self(.invalid, message)
    }

    package static func closed(_ directory: String) -> Self {
        Self(.closed, "the store in \(directory) is closed")
    }
}
