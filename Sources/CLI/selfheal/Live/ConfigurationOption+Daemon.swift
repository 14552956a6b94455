// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import ProjectFiles
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Decides whether the store's daemon acts in place of a command, with its own configuration and secrets.
extension ConfigurationOption {
    /// The setup of a daemon with these options.
    var setup: DaemonSetup {
        DaemonSetup(
            path: self.resolvedPath.absolutePath,
            environment: self.layers.sources.overlay,
            version: Selfheal.version
        )
    }

    /// Loads the configuration for a run, which needs none of its secrets here while a daemon is running.
    ///
    /// An incomplete configuration serves only to reach that daemon.
    func loadForRun() async throws -> (configuration: SelfhealConfiguration, isComplete: Bool) {
        var loaded = try self.loadFiles()
        loaded.refuseInheritedNodes()
        if loaded.lacksValues, let partial = loaded.partial, StoreState(configuration: partial).engine != nil,
            self.layers.settings.allSatisfy({ $0.hasPrefix("store.") }),
            let daemon = try? await DaemonSetup(ofStoreOf: partial)
        {
            if self.sharesEnvironment(with: daemon) {
                return (partial, false)
            }
            Terminal.printMessage("note: the daemon was not started with this environment, so its values do not apply")
        }
        return (try self.report(loaded).configuration.withExternalSecrets(), true)
    }

    /// Whether the environment inherits nodes, for which ``loadForRun()`` refuses a run.
    var inheritsNodes: Bool {
        self.loadWithoutExternalValues(from: self.layers.sources)?.inheritsNodes == true
    }

    /// Whether the daemon does the probing for a command whose own configuration is usable.
    ///
    /// It does not if the store's owner tries out another file or environment.
    func leavesProbes(toDaemonOf configuration: SelfhealConfiguration) async -> Bool {
        let store = StoreState(configuration: configuration)
        guard self.layers.firstEngineSetting == nil, store.engine != nil else {
            return false
        }
        guard let daemon = try? await DaemonSetup(ofStoreOf: configuration) else {
            return store.belongsToAnotherUser
        }
        if self.sharesFile(with: daemon), self.sharesEnvironment(with: daemon) {
            return true
        }
        if store.belongsToAnotherUser {
            Terminal.printMessage(
                "note: the daemon uses its own configuration and environment: \(daemon.path.printable)"
            )
        }
        return store.belongsToAnotherUser
    }

    /// Exits with status 2 if the store's daemon would act in place of this command, and serves another site.
    func refuseOtherSite(ofDaemonOf configuration: SelfhealConfiguration) async throws {
        guard let difference = await self.difference(fromDaemonOf: configuration) else {
            return
        }
        let help = "use the daemon's configuration and environment, or give this one its own 'store'"
        try ControlFailure(.invalid, "the run was not started: \(difference)", help: help).exit()
    }

    /// Says how the store's daemon differs in its environment or its file; `nil` if it does not, or if there is none.
    func difference(fromDaemonOf configuration: SelfhealConfiguration) async -> String? {
        guard let daemon = try? await DaemonSetup(ofStoreOf: configuration) else {
            return nil
        }
        let subject = "the daemon that holds the store uses"
        if !self.sharesEnvironment(with: daemon), let own = self.setup.environment ?? self.writtenEnvironment {
            let other =
                (daemon.environment ?? self.writtenEnvironment).map { "the environment '\($0)'" } ?? "no environment"
            return "\(subject) \(other), and this command names '\(own)'".printable
        }
        guard NewFile.exists(self.resolvedPath), !self.sharesFile(with: daemon) else {
            return nil
        }
        return "\(subject) the configuration \(daemon.path), and this command uses \(self.setup.path)".printable
    }

    /// Refuses the options that name a site for a daemon on another machine, which would ignore them.
    func refuseSiteForServer() throws {
        let given = [
            ("--environment", self.overlay != nil), ("--config", self.path != nil), ("--set", !self.settings.isEmpty),
        ]
        if let (option, _) = given.first(where: \.1) {
            throw ValidationError(
                "\(option) does not work with a server, which uses its own configuration; "
                    + "remove it and name that site's --server, or remove --server and SELFHEAL_SERVER"
            )
        }
    }

    private func sharesEnvironment(with daemon: DaemonSetup) -> Bool {
        guard self.setup.environment != daemon.environment else {
            return true
        }
        let written = self.writtenEnvironment
        return [nil, daemon.environment ?? written].contains(self.setup.environment ?? written)
    }

    /// The file's own `environment`, which applies to every process that is given no other.
    private var writtenEnvironment: String? {
        var sources = self.layers.sources
        sources.overlay = nil
        return self.loadWithoutExternalValues(from: sources)?.environment
    }

    private func sharesFile(with daemon: DaemonSetup) -> Bool {
        var (own, other) = (stat(), stat())
        return stat(self.resolvedPath, &own) == 0 && stat(daemon.path, &other) == 0
            && (own.st_dev, own.st_ino) == (other.st_dev, other.st_ino)
    }
}

extension DaemonSetup {
    /// Asks the store's daemon.
    fileprivate init(ofStoreOf configuration: SelfhealConfiguration) async throws {
        let text = try await OperatorClient(configuration: configuration).read(.setup).text
        self = try JSONDecoding.decode(from: JSON(parsing: Array(text.utf8)))
    }

    /// Exits if the store's daemon has another version, because both must derive the same questions from a run.
    static func requireSameVersion(asDaemonOf configuration: SelfhealConfiguration) async throws {
        let reason: String
        do {
            guard try await Self(ofStoreOf: configuration).version != Selfheal.version else {
                return
            }
            reason = "this command is Selfheal \(Selfheal.version), and the daemon has another version"
        } catch let failure as ControlFailure {
            guard failure.kind == .unavailable else {
                return
            }
            reason = failure.text
        }
        try ControlFailure(
            .unavailable,
            "the run was not started: \(reason)",
            help: "after an upgrade, restart the daemon"
        )
        .exit()
    }
}
