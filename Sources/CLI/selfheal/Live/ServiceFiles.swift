// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import Monitoring
import ProjectFiles
import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import Synchronization

/// The files that a daemon works from: the configuration, and the runbooks that may start.
final class ServiceFiles: Sendable {
    private struct Found {
        /// What the configuration was put together from, or would be if it were there.
        var configuration: [String]
        var runbooks: [String] = []
        var requests = 0
        /// Whether something is watched already, which goes on if a change is wrong.
        var isWatching = false
        /// What rehearsals said, by what was rehearsed.
        var trials: [String: String?] = [:]
    }

    private let configuration: ConfigurationOption
    private let runbooks: [String]
    private let found: Mutex<Found>

    init(configuration: ConfigurationOption, runbooks: [String]) {
        self.configuration = configuration
        self.runbooks = runbooks
        self.found = Mutex(Found(configuration: [configuration.resolvedPath]))
    }

    /// Finds out which files there are to wait for, and how they are before any of them is read for good: what is changed while they are read is
    /// then noticed, and read again.
    ///
    /// A pipe can be read only once, and nobody changes it.
    func firstState() -> String {
        var status = stat()
        if stat(self.configuration.resolvedPath, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            let loaded = try? self.configuration.loadFiles(leavingOutIncompleteChannels: true)
        {
            self.found.withLock { found in
                found.configuration = loaded.sought
                found.runbooks = (loaded.configuration?.watchedRunbooks.map(\.value) ?? []) + self.runbooks
            }
        }
        return self.state
    }

    /// Somebody wants everything read again.
    func lookAgain() {
        self.found.withLock { $0.requests += 1 }
    }

    /// Another text when one of the files is another one, or somebody asked.
    var state: String {
        let found = self.found.withLock { $0 }
        // A runbook's tests decide whether it may start without asking.
        let files = found.configuration + found.runbooks + found.runbooks.compactMap(TestFiles.beside)
        return files.map { "\($0)\t\(Self.mark($0))" }.joined(separator: "\n") + "\n\t\(found.requests)"
    }

    private static func mark(_ path: String) -> String {
        var status = stat()
        guard stat(path, &status) == 0 else {
            return "-"
        }
        return "\(status.st_ino) \(status.st_size) \(status.st_mtim.tv_sec).\(status.st_mtim.tv_nsec)"
    }

    /// Everything anew, or what is wrong with it on standard error.
    func load() throws -> (SelfhealConfiguration, [Daemon.Runbook]) {
        let configuration = try self.loadConfiguration()
        return (configuration, try self.runbooks(of: configuration))
    }

    /// The configuration, or what is wrong with it; either way the files that it names are the ones to wait for.
    func loadConfiguration() throws -> SelfhealConfiguration {
        let loaded = try self.configuration.loadFiles()
        self.found.withLock { $0.configuration = loaded.sought }
        return try self.configuration.report(loaded).configuration
    }

    // MARK: Runbooks

    /// The runbooks of the configuration, or everything that keeps one of them from being started by itself, and exit status 2.
    func runbooks(of configuration: SelfhealConfiguration) throws -> [Daemon.Runbook] {
        var loaded: [Daemon.Runbook] = []
        var isWrong = false
        for path in configuration.watchedRunbooks.map(\.value) + self.runbooks {
            do {
                loaded.append(try self.runbook(path, configuration))
            } catch let refusal as Refusal {
                Terminal.say("\(path): \(refusal.text)")
                isWrong = true
            } catch is ExitCode {
                isWrong = true
            }
        }
        self.found.withLock { $0.runbooks = configuration.watchedRunbooks.map(\.value) + self.runbooks }
        let names = loaded.map(\.plan.runbook)
        for name in Set(names) where names.count(where: { $0 == name }) > 1 {
            Terminal.say("two of the watched runbooks are called '\(name)'")
            isWrong = true
        }
        for text in WatchRules.problems(in: configuration.watch.maintenance, runbooks: names) {
            Terminal.say(text)
            isWrong = true
        }
        guard !isWrong else {
            if !self.found.withLock({ $0.isWatching }) {
                Terminal.say("the daemon cannot start until this is fixed")
            }
            throw ExitCode.askedWrongly
        }
        self.found.withLock { $0.isWatching = true }
        return loaded
    }

    private struct Refusal: Error {
        let text: String
    }

    private func runbook(_ path: String, _ configuration: SelfhealConfiguration) throws -> Daemon.Runbook {
        let file = RunbookFile.load(path)
        guard let written = file.plan else {
            Terminal.say(DiagnosticRenderer(files: file.files).render(file.diagnostics))
            throw file.failure
        }
        let plan = try PreparedRun.settle(written, by: configuration)
        if let obstacle = WatchRules.obstacle(toWatching: plan, configuration) {
            throw Refusal(text: obstacle)
        }
        try PreparedRun.expectFit(
            of: WatchRules.asked(plan, configuration.watch),
            in: file,
            requestedBy: Engine.watchName,
            configuration
        )
        let values = plan.parameters.compactMap { parameter in parameter.defaultValue.map { (parameter.name, $0) } }
        return Daemon.Runbook(
            plan: plan,
            parameters: Dictionary(uniqueKeysWithValues: values),
            source: file.file.text,
            objection: plan.autonomy == .automatic ? self.objection(to: plan, at: path, configuration) : nil
        )
    }

    /// Why a runbook that would start by itself has to ask first: it is rehearsed when it or its tests are new.
    private func objection(to plan: Plan, at path: String, _ configuration: SelfhealConfiguration) -> String? {
        let tests = TestFiles.beside(path).flatMap { access($0, F_OK) == 0 ? $0 : nil }
        let key = "\(plan.digest) \(tests.map(Self.mark) ?? "") \(configuration.inventory.nodes.map(\.name.text))"
        if let known = self.found.withLock({ $0.trials[key] }) {
            return known
        }
        let objection = UnattendedStart.objection(to: plan, tests: tests, in: configuration.inventory)
        if let objection {
            Terminal.say(
                "\(path): starts need approval despite 'autonomy: automatic', because \(objection)"
            )
        }
        self.found.withLock { $0.trials[key] = .some(objection) }
        return objection
    }

}
