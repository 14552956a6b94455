// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
import GRDBSQLite
import RunStorage
import Synchronization

/// Folds the write-ahead log into the database while nobody waits for the writer.
///
/// SQLite would do it within the commit by which the log becomes too long, and whoever waits for that commit would wait for two more flushes.
final class WALCheckpointer: Sendable {
    /// Pages in the log, as SQLite says after each commit.
    private let pages = Atomic<Int32>(0)

    /// Hears of commits over this connection, which must not outlive the keeper.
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

    /// Folds it if it is long enough; with work waiting, only if it is far too long.
    ///
    /// What fails is tried again behind the next commit: until then the log has everything.
    func fold(_ database: Database, isBusy: Bool) {
        let limit = JournalLimits.checkpointPages * (isBusy ? 4 : 1)
        if self.pages.load(ordering: .relaxed) >= limit {
            sqlite3_wal_checkpoint_v2(database.sqliteConnection, nil, SQLITE_CHECKPOINT_PASSIVE, nil, nil)
        }
    }
}
