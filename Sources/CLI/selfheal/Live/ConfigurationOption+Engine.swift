// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlService
import Glibc
import NodeDiscovery
import ProjectFiles
import SelfhealConfiguration
import SelfhealEngine

/// The duties of a daemon that a command takes on while it is the store's engine.
extension ConfigurationOption {
    /// Exits with status 2 if a daemon would execute the run, and would ignore a `--set`.
    func refuseSettings(ignoredBy session: RemoteSession) async throws {
        guard let setting = self.layers.firstEngineSetting, await session.isWatched() else {
            return
        }
        Terminal.printMessage("the run was not started: a daemon owns the store and would ignore '--set \(setting)'")
        Terminal.printMessage("help: put the value in the configuration, which the daemon reloads within a second")
        throw ExitCode.askedWrongly
    }

    /// Saves the discovered nodes, and applies removals of access from the files until the task is cancelled.
    func accompany(_ control: ControlService) -> Task<Void, Never> {
        let engine = control.engine
        Self.discovery.saveAnswers()
        return Task {
            var status = stat()
            // A pipe can be read only once.
            guard !engine.configuration.people.isEmpty, stat(self.resolvedPath, &status) == 0,
                status.st_mode & S_IFMT == S_IFREG
            else {
                return
            }
            try? await control.applyRemovals()
            var (files, read, previous) = ([self.resolvedPath], [String](), [String]())
            while (try? await Task.sleep(for: .milliseconds(500), clock: .continuous)) != nil {
                let marks = files.map(TextFile.changeMark)
                defer { previous = marks }
                // A file that has changed since the last check may be half written.
                guard marks != read, marks == previous else {
                    continue
                }
                read = marks
                let loaded = try? self.loadFiles(leavingOutIncompleteChannels: true, needsCurrentNodes: false)
                files = loaded?.sought ?? files
                if let rules = loaded?.access, engine.withdrawAccess(notIn: rules) {
                    // The run reports a failure of the store.
                    try? await control.applyRemovals()
                }
            }
        }
    }
}
