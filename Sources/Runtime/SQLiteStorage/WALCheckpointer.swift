// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
import GRDBSQLite
import RunStorage
import Synchronization

/// Checkpoints the write-ahead log while no caller is waiting for the writer.
///
/// SQLite's automatic checkpoint runs inside a commit, whose caller would wait for two more flushes.
final class WALCheckpointer: Sendable {
    /// Pages in the log, as SQLite says after each commit.
    private let pages = Atomic<Int32>(0)

    /// Observes the commits of this connection, which must not outlive this object.
    init(_ database: Database) {
        let keeper = Unmanaged.passUnretained(self).toOpaque()
        _ = sqlite3_wal_hook(
            database.sqliteConnection,
            { keeper, _, _, pages in
                if let keeper {
                    Unmanaged<WALCheckpointer>.fromOpaque(keeper).takeUnretainedValue().pages.store(
                        pages,
                        ordering: .relaxed
                    )
                }
                return SQLITE_OK
            },
            keeper
        )
    }

    /// Checkpoints if the log is long enough.
    ///
    /// While work is waiting, the threshold is four times higher.
    ///
    /// A failed checkpoint is retried after the next commit, and no data is lost meanwhile.
    func fold(_ database: Database, isBusy: Bool) {
        let limit = JournalLimits.checkpointPages * (isBusy ? 4 : 1)
        if self.pages.load(ordering: .relaxed) >= limit {
            sqlite3_wal_checkpoint_v2(database.sqliteConnection, nil, SQLITE_CHECKPOINT_PASSIVE, nil, nil)
        }
    }
}
