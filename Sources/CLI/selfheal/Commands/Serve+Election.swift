// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlService
import Dispatch
import ExternalSources
import Logging
import RunVocabulary
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import Synchronization

/// The start of a daemon with a shared store.
extension Serve {
    /// The configuration and the runbooks, with the state of their files before they were loaded.
    struct LoadedFiles {
        var state: String
        var configuration: SelfhealConfiguration
        var runbooks: [Daemon.Runbook]
    }

    /// Follows the leader, and keeps `loaded` current, until this daemon is elected.
    func waitForElection(
        _ loaded: inout LoadedFiles,
        from files: ServiceFiles,
        logger: Logger,
        log: LogBuffer,
        manager: SystemdNotifier
    ) async throws -> ControlService {
        let current = FollowerFiles(loaded)
        let reloading = Task { await current.keepLoading(from: files, logger: logger) }
        defer {
            reloading.cancel()
            loaded = current.loaded
        }
        let candidate = try Candidate(
            configuration: { current.loaded.configuration },
            version: Selfheal.version,
            logger: logger,
            manager: manager
        )
        return try await candidate.becomeLeader { Self.restartAsFollower(because: $0, logger: logger, log: log) }
    }

    static func restartAsFollower(because reason: String, logger: Logger, log: LogBuffer) -> Never {
        Reexecution.restart {
            logger.log(.warning, event: "leadership_lost", "\(reason); restarting as a follower", fields: [])
            log.flush(within: .milliseconds(100))
            DaemonSignals.prepareForExec()
        }
    }
}

/// Reloads a follower's files, so that it probes and later leads with the current ones.
private final class FollowerFiles: Sendable {
    private let state: Mutex<Serve.LoadedFiles>

    init(_ loaded: Serve.LoadedFiles) {
        self.state = Mutex(loaded)
    }

    var loaded: Serve.LoadedFiles {
        self.state.withLock { $0 }
    }

    func keepLoading(from files: ServiceFiles, logger: Logger) async {
        var (tried, previous) = (self.loaded.state, self.loaded.state)
        while (try? await Task.sleep(for: .milliseconds(500), clock: .continuous)) != nil {
            let state = files.state
            defer { previous = state }
            // A file that has changed since the last look may be half written.
            guard state != tried, state == previous else {
                continue
            }
            tried = state
            let result = Result { try files.load() }
            if case .failure(is ExternalLoad.Postponed) = result {
                continue
            }
            if let (configuration, runbooks) = try? result.get(), configuration.hasStore(of: self.loaded.configuration)
            {
                files.adoptSecrets(of: configuration)
                self.state.withLock { $0 = .init(state: state, configuration: configuration, runbooks: runbooks) }
                logger.log(
                    .info,
                    event: "configuration",
                    "the configuration and the runbooks were reloaded",
                    fields: []
                )
            } else {
                if let access = files.access {
                    self.state.withLock { $0.configuration = $0.configuration.withdrawingAccess(notIn: access) }
                }
                let text = "the changed files have errors or need a restart; the previous ones stay in effect"
                logger.log(.error, event: "configuration_kept", text, fields: [])
            }
        }
    }
}
