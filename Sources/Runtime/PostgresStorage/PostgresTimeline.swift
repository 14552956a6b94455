// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresClient
package import RunStorage

/// The number that shows that the database was promoted.
///
/// It is PostgreSQL's timeline. If the server refuses the WAL functions, as Aurora does by default, it is the server's
/// start time with a minus sign. That time also changes at a restart.
package enum PostgresTimeline {
    /// The SQL expression for the number.
    package static let current = "selfheal_timeline()"

    private static let fromWAL = "('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::bigint"

    static let function = """
        CREATE OR REPLACE FUNCTION \(current) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
            RETURN \(fromWAL);
        EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege OR feature_not_supported
            OR undefined_function
        THEN
            RETURN -(extract(epoch FROM pg_postmaster_start_time()) * 1000)::bigint;
        END $$;

        """

    /// Returns the server's reason if it refuses the WAL functions; this needs no store.
    package static func refusal(by database: PostgresDatabase) async throws(StoreError) -> String? {
        do {
            try await database.query("SELECT \(self.fromWAL)")
            return nil
        } catch {
            guard case .rejected(let state) = error.code, PostgresError.refusedFunctionStates.contains(state) else {
                throw error
            }
            return "SQLSTATE \(state)"
        }
    }
}
