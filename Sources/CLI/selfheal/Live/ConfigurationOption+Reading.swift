// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import ProjectFiles
import RunStorage
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine

/// Reads runs from the store, or through its engine if the store belongs to another user.
extension ConfigurationOption {
    func read(_ request: ReadRequest) async throws -> Document {
        let configuration = try self.standaloneWithStore() ?? self.loadForOtherUsersEngine() ?? self.loadForStore()
        let state = StoreState(configuration: configuration)
        if case .runList(let query, _, _) = request, !state.belongsToAnotherUser {
            _ = try configuration.selectingOrExit(query.cluster)
        }
        let store: any Store
        do throws(StoreError) {
            store = try await StoreAccess.open(configuration, for: .reading)
        } catch {
            guard state.belongsToAnotherUser else {
                try JournalReader.exit(after: error, opening: configuration)
            }
            return try await Self.ask(request, of: configuration, because: error)
        }
        let history = RunHistory(store, configuration, for: nil, isDriven: await state.hasEngine())
        do {
            return try await history.read(request)
        } catch {
            try error.exit()
        }
    }

    private static func ask(
        _ request: ReadRequest,
        of configuration: SelfhealConfiguration,
        because refusal: StoreError
    ) async throws -> Document {
        do {
            return try await OperatorClient(configuration: configuration, timeLimit: Document.timeLimit).read(request)
        } catch  where error.kind == .noDaemon {
            try ControlFailure(.unavailable, refusal.message, help: "other users can read it while its daemon runs")
                .exit()
        } catch {
            try error.exit()
        }
    }

    /// Returns the configuration if another user's engine holds its store, and otherwise `nil`.
    func loadForOtherUsersEngine() -> SelfhealConfiguration? {
        self.loadForEngine().flatMap { StoreState(configuration: $0).belongsToAnotherUser ? $0 : nil }
    }

    /// Returns the configuration if an engine holds its store, and otherwise `nil`.
    ///
    /// That engine uses its own configuration, so Vault and discovery are not asked, and unreadable secrets are not reported.
    func loadForEngine() -> SelfhealConfiguration? {
        let loaded = self.loadWithoutExternalValues(from: self.layers.sources)
        guard let configuration = loaded?.configuration ?? loaded?.partial else {
            return nil
        }
        return StoreState(configuration: configuration).engine != nil ? configuration : nil
    }

    /// Loads the file without asking Vault or Consul, and reports nothing.
    func loadWithoutExternalValues(from sources: ConfigurationSources) -> LoadedConfiguration? {
        // The caller loads the file again, which would fail for a pipe.
        var status = stat()
        guard stat(self.resolvedPath, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            return nil
        }
        var sources = sources
        sources.readExternal = ConfigurationSources.here.readExternal
        let document = YAMLDocument.parse(
            SourceFile(path: self.resolvedPath, text: TextFile.text(of: self.resolvedPath)),
            features: .configuration
        )
        return SelfhealConfiguration.load(
            document,
            from: sources,
            baseDirectory: TextFile.directory(of: self.resolvedPath),
            leavingOutIncompleteChannels: true
        )
    }
}

extension Document {
    /// The longest wait for a daemon's report or diagnosis.
    static let timeLimit = Duration.seconds(300)

    /// Prints the document, and exits with status 1 if it has findings.
    ///
    /// `writeText` prints a document that is not JSON.
    func print(isJSON: Bool, with writeText: (String) -> Void = Terminal.output) throws {
        for note in self.notes {
            Terminal.printMessage(note.printableLines)
        }
        if !self.text.isEmpty {
            isJSON ? Terminal.output(self.text) : writeText(self.text.printableLines)
        }

        if let problem = self.problem {
            Terminal.printMessage(problem.printableLines)
        }
        if self.hasFindings {
            throw ExitCode.negativeResult
        }
    }
}

extension ControlFailure {
    static let daemonStopped = ControlFailure(
        .unavailable,
        "the run was not started: no daemon is running, and the configuration lacks values",
        help: "'selfheal config check' names them"
    )

    /// Prints the failure, and exits with its status.
    func exit() throws -> Never {
        Terminal.printMessage(self.text.printableLines)
        if let help = self.help {
            Terminal.printMessage("help: \(help.printableLines)")
        }
        switch self.kind {
        case .invalid: throw ExitCode.askedWrongly
        case .forbidden, .notFound, .conflict, .noDaemon: throw ExitCode.negativeResult
        case .unavailable: throw ExitCode.weFailed
        }
    }
}
