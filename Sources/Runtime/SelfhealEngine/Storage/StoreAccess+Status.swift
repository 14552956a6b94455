// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresStorage
import RunExecutor
import RunStorage
package import SQLiteStorage
package import SelfhealConfiguration

/// What `doctor` reports about a store of either kind.
package struct StoreInspection: Sendable {
    /// The engine and the free space are those of the local directory.
    package var status: StoreStatus
    /// The name of the PostgreSQL database, and the instance that leads it.
    package var database: String?
    package var leader: String?
    /// Messages that each include their fix.
    package var problems: [String] = []
    /// The reason that the database refuses the WAL functions, if it does.
    package var walRefusal: String?
}

extension SelfhealConfiguration {
    /// The schema of the store while an engine of this version holds it.
    package var storeSchemaVersion: Int {
        self.storePostgres == nil ? SQLiteStore.schemaVersion : PostgresSchema.version
    }
}

extension StoreAccess {
    /// Inspects the store without locking, creating or writing anything.
    package static func inspect(_ configuration: SelfhealConfiguration) async -> StoreInspection {
        let doubtful = RunState.endedInDoubt.rawValue
        var found = StoreInspection(
            status: await StoreStatus.of(directory: configuration.storeDirectory, doubtful: doubtful)
        )
        guard let url = configuration.storePostgres else {
            return found
        }
        switch found.status.state {
        case .missing(_, isWritable: false): return found
        case .refused(let error) where error.code != .migrated: return found
        default: found.problems += [self.unmigratedStore(configuration)?.message].compactMap { $0 }
        }
        do throws(StoreError) {
            let database = try PostgresDatabase(url: url)
            found.database = database.name
            if !configuration.hasLosslessPromotions {
                found.walRefusal = try? await PostgresTimeline.refusal(by: database)
            }
            let store = try await PostgresStore.open(database, term: nil)
            found.status.state = .there(
                schema: store.schema,
                runs: try await store.runs(.latest(JournalLimits.runsPerListing)).count,
                unfinished: try await store.runs(.unfinished).count,
                inDoubt: try await store.runs(.inState(doubtful)).count
            )
            found.leader = await self.leader(configuration)
            if found.leader == nil, found.status.engine != nil {
                found.problems.append(
                    "a daemon is running, but there is no leader, so nothing is healed; see its log, and check etcd "
                        + "if 'high_availability.coordination' uses it"
                )
            }
            if try await database.query("SHOW fsync").first?["fsync"] == "off" {
                found.problems.append(
                    "\(database.name) has fsync = off, so a power failure can make commands run twice; turn fsync on"
                )
            }
            do {
                try await SharedAuditKeys(configuration, database).check()
            } catch {
                found.problems.append(error.message)
            }
        } catch {
            found.status.state =
                error.code == .noStore
                ? .missing(nearest: configuration.storeDirectory, isWritable: true) : .refused(error)
        }
        return found
    }
}
