// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresClient
import Probes
import RunPlan
import RunVocabulary

/// The adapter of the `postgres` probe.
enum PostgresProbe {
    /// The SQLSTATE of a server that is starting, stopping, or recovering without `hot_standby`.
    private static let cannotConnectNow = "57P03"

    /// One row with a column for each result field, which is null if the field is unknown.
    ///
    /// Without `pg_monitor`, the statistics views have their rows, but the state in them is null.
    private static let query = """
        with server as (
            select pg_is_in_recovery() as in_recovery,
                case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end as lsn,
                pg_last_wal_receive_lsn() as received,
                (select status = 'streaming' from pg_stat_wal_receiver) as streaming,
                exists (select from pg_stat_wal_receiver) as has_receiver
        ), senders as (
            select bool_or(state is null) as hidden,
                count(*) filter (where state in ('streaming', 'catchup')) as total,
                count(replay_lsn) filter (where state in ('streaming', 'catchup')) as reporting,
                min(replay_lsn - '0/0') filter (where state in ('streaming', 'catchup')) as slowest
            from pg_stat_replication
        )
        select split_part(current_setting('server_version'), ' ', 1) as version,
            in_recovery,
            case when in_recovery then 'replica' else 'primary' end as role,
            lsn - '0/0' as "offset",
            case when hidden is not true then total end as replicas,
            case when total > 0 and reporting = total then greatest(lsn - '0/0' - slowest, 0) end as replica_lag_bytes,
            case when in_recovery then has_receiver and streaming end as link_up,
            case when in_recovery and received is not null then greatest(received - lsn, 0) end as lag_bytes,
            case when not in_recovery or has_receiver and streaming is null then null
                when streaming and received <= lsn then 0
                when pg_last_xact_replay_timestamp() is not null
                then greatest(floor(extract(epoch from now() - pg_last_xact_replay_timestamp())), 0)::bigint
            end as lag_seconds
        from server, senders
        """

    /// The query for a server that refuses the WAL functions, as Aurora does by default.
    private static let queryWithoutWAL = """
        select split_part(current_setting('server_version'), ' ', 1) as version, pg_is_in_recovery() as in_recovery,
            case when pg_is_in_recovery() then 'replica' else 'primary' end as role
        """

    static func probe(_ server: ProbedServer) async -> [String: Fact] {
        let start = ContinuousClock.now
        let deadline = start + server.timeout.duration
        let options = PostgresConnection.Options(
            host: server.host,
            port: server.port,
            user: server.call[required: "user"],
            password: server.secrets["password"],
            database: server.call[required: "database"],
            sslMode: server.call[required: "sslmode"]
        )
        var facts: [String: Fact]
        do throws(PostgresError) {
            let connection = try await PostgresConnection.open(options, by: deadline)
            facts = try await self.facts(from: connection, by: deadline)
        } catch {
            facts = ["problem": .string(MetricText.cut(error.message))]
            guard let code = error.sqlState else {
                let outcome = await self.connect(to: server, by: deadline)
                guard outcome != .refused else {
                    return ["answered": .bool(false), "problem": .string("connection refused")]
                }
                let ofOpenPort: ProbeFailureKind = error == .timedOut ? .stalled : .incomplete
                facts.setFailure(outcome == .completed ? ofOpenPort : ProbeFailureKind(outcome))
                return facts
            }
            // Other errors, such as a wrong password, say nothing about the server's health.
            facts["accepting"] = code == self.cannotConnectNow ? .bool(false) : nil
        }
        facts["answered"] = .bool(true)
        facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
        return facts
    }

    private static func facts(
        from connection: PostgresConnection,
        by deadline: ContinuousClock.Instant
    ) async throws(PostgresError) -> [String: Fact] {
        do {
            return self.facts(in: try await connection.query(self.query, rowLimit: 1, by: deadline).first ?? [:])
        } catch {
            guard let state = error.sqlState, PostgresError.refusedFunctionStates.contains(state) else {
                throw error
            }
            let row = try await connection.query(self.queryWithoutWAL, rowLimit: 1, by: deadline).first ?? [:]
            var facts = self.facts(in: row)
            facts["problem"] = .string(MetricText.cut("the replication state is unknown: \(error.message)"))
            return facts
        }
    }

    private static func facts(in row: PostgresConnection.Row) -> [String: Fact] {
        var facts: [String: Fact] = ["accepting": .bool(true), "problem": .string("")]
        for name in ["version", "role"] {
            facts[name] = row[name].map { .string(MetricText.cut($0)) }
        }
        for name in ["in_recovery", "link_up"] {
            facts[name] = row[name].map { .bool($0 == "t") }
        }
        for name in ["offset", "replicas", "replica_lag_bytes", "lag_bytes", "lag_seconds"] {
            facts[name] = row[name].flatMap { Int64($0) }.map { .int($0) }
        }
        if facts["replicas"] == nil || facts["in_recovery"] == .bool(true) && facts["link_up"] == nil {
            facts["problem"] = .string("the user cannot read the replication state; grant it the role pg_monitor")
        }
        return facts
    }

    /// The least time for a plain connection after a failure, which may have used up the probe's own.
    private static let connectTime = Duration.milliseconds(300)

    /// Connects to the port, because libpq reports a refusal only as text, and not how far it got before a timeout.
    private static func connect(
        to server: ProbedServer,
        by deadline: ContinuousClock.Instant
    ) async -> SocketReply.Outcome {
        let time = max(deadline - .now, self.connectTime)
        let exchange = SocketExchange(address: server.host, port: server.port, until: .connected, timeout: time)
        return await server.prober.exchange(exchange).outcome
    }
}
