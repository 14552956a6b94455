// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
package import ControlService
import Leadership
package import Logging
import Monitoring
import PostgresStorage
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import SelfhealEngine

/// A daemon with a shared store, from its start until it becomes the leader.
///
/// A process leads at most once. When its lease ends, it starts again as a new candidate, which is as safe as a crash.
package struct Candidate: Sendable {
    /// The time in which an instance that finds no leader becomes one, and then reports its own problems.
    private static let electionTime = Duration.seconds(5)

    private let reloader: Reloader
    private let hasRestarted: Bool
    private let pages: DirectPages
    private let logger: Logger
    private let manager: SystemdNotifier
    private let database: PostgresDatabase
    private let lock: EngineLock
    private let election: Election

    /// Locks the local directory; it does not connect to the store yet.
    ///
    /// With `hasRestarted`, the files in effect are those of the previous process, and those on disk are tried first.
    package init(
        reloader: Reloader,
        hasRestarted: Bool,
        version: String,
        logger: Logger,
        manager: SystemdNotifier
    ) throws {
        (self.reloader, self.logger, self.manager) = (reloader, logger, manager)
        self.hasRestarted = hasRestarted
        if hasRestarted, reloader.reload() != nil {
            Self.logRejections(of: reloader.current, to: logger)
        }
        let first = reloader.current.configuration
        self.database = try StoreAccess.database(of: first)
        self.lock = try StoreAccess.lockDirectory(first)
        let identity = try InstanceIdentity(daemonOf: first, version: version)
        self.election = Election(first, as: identity, in: self.database, isDaemon: true) { reloader.digests }
        self.pages = DirectPages(of: identity.instance.id, logger: logger) { reloader.current.configuration }
    }

    private var configuration: @Sendable () -> SelfhealConfiguration {
        { [reloader = self.reloader] in reloader.current.configuration }
    }

    /// Serves as a follower until this instance has the lease, and then opens its engine.
    ///
    /// `restart` is called with the reason when the instance must stop leading, and must not return.
    package func becomeLeader(restart: @escaping @Sendable (_ reason: String) -> Void) async throws -> ControlService {
        try await self.lead(under: self.follow(restart: restart), restart: restart)
    }

    /// The name of this instance, once it has taken part in an election or has restarted itself.
    package var startedInstance: String? {
        self.hasRestarted || self.election.view.leader != nil ? self.election.view.own : nil
    }

    private func lead(under lease: Lease, restart: (_ reason: String) -> Void) async throws -> ControlService {
        let (own, term) = (lease.view.own, lease.grant.term)
        let fields = [JSONMember("instance", .string(own)), JSONMember("term", .int(Int64(clamping: term)))]
        self.logger.log(.warning, event: "leader_elected", "\(own) is the leader, with term \(term)", fields: fields)
        do {
            let store = try await StoreAccess.open(
                self.database,
                of: self.configuration(),
                under: lease,
                holding: self.lock
            )
            let engine = try Engine.open(self.configuration(), store: store, lease: lease)
            let control = try ControlService(engine)
            for notice in try await engine.recover() {
                self.logger.log(.error, event: notice.event, notice.message, fields: fields)
            }
            return control
        } catch let error as StoreError where error.mayPass || error.isRefusedLogin {
            restart(error.message)
            throw error
        } catch {
            await lease.release()
            throw error
        }
    }

    private func follow(restart: @escaping @Sendable (_ reason: String) -> Void) async throws -> Lease {
        // A follower can still fail its checks against the store.
        let started = Task {
            try await Task.sleep(for: DirectPages.stableTime.duration, clock: .continuous)
            self.pages.resolve(.start, "The daemon has started.")
        }
        defer { started.cancel() }
        let election = self.election
        let view: @Sendable () -> InstanceView = { election.view }
        let follower = Follower(
            configuration: self.configuration,
            configurationPath: self.reloader.source.path.absolutePath,
            view: view,
            logger: self.logger
        ) { notice in
            self.reloader.listenerProblem = notice
            if notice == nil {
                self.pages.resolve(.listener, "The listener is open.")
            }
        }
        let own = election.view.own
        self.logger.log(
            .info,
            event: "follower_started",
            "\(own) starts as a follower, with the store \(self.database.name)",
            fields: [JSONMember("instance", .string(own))]
        )
        let quietUntil = ContinuousClock.now + Self.electionTime
        return try await withThrowingTaskGroup(of: Lease?.self) { group in
            group.addTask {
                try await follower.run()
                return nil
            }
            group.addTask {
                let lease = try await self.campaign { restart($0.description) }
                // The other tasks answer health checks for as long as the backup takes.
                do {
                    try await StoreUpgrade(logger: self.logger, manager: self.manager)
                        .perform(self.configuration(), under: lease)
                } catch let error as StoreError where error.mayPass {
                    restart(error.message)
                    throw error
                }
                return lease
            }
            group.addTask {
                while (try? await Task.sleep(for: .milliseconds(500), clock: .continuous)) != nil {
                    self.reloadIfChanged()
                    if ContinuousClock.now > quietUntil, let notice = self.reloader.listenerProblem {
                        self.pages.open(.listener, "Instance \(own): \(notice)")
                    }
                }
                return nil
            }
            group.addTask {
                self.manager.send("READY=1\nSTATUS=following")
                while (try? await Task.sleep(for: .milliseconds(500), clock: .continuous)) != nil {
                    self.manager.send("WATCHDOG=1")
                }
                return nil
            }
            defer { group.cancelAll() }
            guard let lease = try await group.next() ?? nil else {
                throw CancellationError()
            }
            return lease
        }
    }

    /// Keeps the files current, so that this instance probes and later leads with them.
    private func reloadIfChanged() {
        guard let outcome = self.reloader.check() else {
            return
        }
        Self.logRejections(of: self.reloader.current, to: self.logger)
        if case .applied = outcome {
            let text = "the configuration and the runbooks were reloaded"
            self.logger.log(.info, event: "configuration", text, fields: [])
        }
    }

    private static func logRejections(of files: LoadedFiles, to logger: Logger) {
        if let notice = files.refusalNotice ?? files.rejectionNotice {
            logger.log(.error, event: "configuration_kept", notice, fields: [])
        }
    }

    private func campaign(onEnd: @escaping @Sendable (Lease.End) -> Void) async throws -> Lease {
        var reporter = ElectionReporter(
            of: self.election.view.own,
            self.configuration,
            pages: self.pages,
            logger: self.logger
        )
        let lease = try await self.election.campaign(
            hasRestarted: self.hasRestarted,
            prepare: { () throws(StoreError) in try await StoreAccess.requireSharedAuditKeys(self.configuration()) },
            observe: { reporter.report($0) },
            onEnd: onEnd
        )
        reporter.report(.following(lease.view))
        return lease
    }
}
