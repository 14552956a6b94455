// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunSimulator
import RunVocabulary
import RunbookCompiler
import RunbookEditor
package import RunbookLanguage
package import RunbookSource
import RunbookTesting
import RunbookYAML
package import SelfhealConfiguration
import SelfhealEngine
import Synchronization
import WatchSettings

/// A runbook file with its diagnostics and, if it has no errors, its plan.
package struct RunbookFile {
    package let file: SourceFile
    package internal(set) var diagnostics: [Diagnostic]
    package internal(set) var plan: Plan?
    /// The locations of the names under `targets:`.
    var selections: [String: SourceSpan] = [:]
    /// The file's description in a summary, if it is a configuration instead of a runbook.
    package var configurationSummary: String?
    /// The loaded configuration, if the file is a valid configuration.
    package private(set) var configuration: LoadedConfiguration?
    /// The YAML that a configuration with errors lacks for its runbooks.
    package private(set) var missingSections: String?
    /// The files of the called runbooks that were read.
    var called: [SourceFile] = []
    /// The check result, retained so that an exiting command does not spend time freeing a tree of a million nodes.
    private var checked: CheckedRunbook?

    /// The YAML tree, if the file is a runbook.
    var root: YAMLNode? { self.checked?.root }

    package var shellScripts: [(script: ScriptSyntax, shell: String)] { self.checked?.shellScripts ?? [] }

    /// Adds the warnings of another program, except those that the runbook allows.
    package mutating func add(_ warnings: [Diagnostic]) {
        self.diagnostics = (self.diagnostics + Suppressions.applyAgain(to: warnings, in: self.file, self.root))
            .inSourceOrder()
    }

    /// A line with the number of warnings, for the commands that run a runbook without showing them.
    package var warningSummary: String? {
        let (count, path) = (self.diagnostics.count { $0.severity == .warning }, self.file.path.printable)
        return count == 0 ? nil : "\(path) has \(count.counted("warning")); for details: selfheal check \(path)"
    }

    /// Every file that a diagnostic may refer to.
    package var files: [SourceFile] {
        [self.file] + self.called
    }

    /// Whether the file could not be read at all.
    package var isUnreadable: Bool {
        self.diagnostics.contains { $0.code == Diagnostic.Code(100) }
    }

    /// Reads, parses and compiles a runbook.
    ///
    /// An unreadable file is reported as a diagnostic. `read` replaces the file system, also for called runbooks.
    package static func load(_ path: String, reading read: TextFile.Reader? = nil) -> RunbookFile {
        switch read?(path) ?? TextFile.read(path) {
        case .failure(let problem):
            let file = SourceFile(path: path, text: "")
            return RunbookFile(file: file, diagnostics: [.unreadableFile(path, problem.reason)], plan: nil)
        case .success(let bytes): return self.compile(YAMLDocument.parse(path: path, bytes: bytes), reading: read)
        }
    }

    /// Loads a file like ``load(_:)``, but also recognizes and checks configurations, scenarios and test files.
    ///
    /// The daemon must be able to serve the runbooks that a configuration lists. With `asProject`, no secret is needed.
    package static func loadToCheck(
        _ path: String,
        _ sources: ConfigurationSources,
        asProject: Bool = false
    ) -> RunbookFile {
        guard case .success(let bytes) = TextFile.read(path) else {
            return self.load(path)
        }
        // Most files are runbooks, so parse as a runbook first to read a large one only once.
        let asRunbook = YAMLDocument.parse(path: path, bytes: bytes)
        guard let root = asRunbook.root ?? InheritedAliases(asRunbook)?.repaired.root, root["runbook"] == nil else {
            return self.compile(asRunbook)
        }
        let kind = DocumentKind(of: asRunbook.file)
        if kind == .tests || TestFileReader.isTestFile(root) {
            return self.checkTests(path)
        }
        // A scenario without its name looks like a configuration, because both have a cluster.
        if kind == .scenario || root["timeline"] != nil {
            return RunbookFile(
                file: asRunbook.file,
                diagnostics: (asRunbook.diagnostics + ScenarioReader.read(root).diagnostics).inSourceOrder(),
                plan: nil,
                configurationSummary: "a scenario, "
            )
        }
        let isConfiguration = ["cluster", "clusters", "include", "environments"].contains { root[$0] != nil }
        guard isConfiguration, root["steps"] == nil else {
            return self.compile(asRunbook)
        }
        let document = YAMLDocument.parse(path: path, bytes: bytes, features: .configuration)
        // Channel secrets and sources of nodes need not be available where files are checked, such as in a repository.
        var sources = sources
        (sources.assumesDiscovered, sources.assumesSecrets) = (true, asProject)
        let loaded = SelfhealConfiguration.load(
            document,
            from: sources,
            baseDirectory: TextFile.directory(of: path),
            leavingOutIncompleteChannels: true
        )
        let checked = WatchRules.withRunbooksChecked(WatchRules.withMaintenanceChecked(loaded))
        return self.of(checked, checked.files.first ?? document.file).withMissingSections(of: loaded)
    }

    /// Adds the sections that a configuration lacks; `loaded` is its state before its runbooks were checked.
    package func withMissingSections(of loaded: LoadedConfiguration, others: [LoadedConfiguration] = []) -> RunbookFile
    {
        var file = self
        if self.diagnostics.hasErrors {
            file.missingSections = MissingSections.text(for: loaded, others: others)
        }
        return file
    }

    /// Wraps a configuration and the files that make it up.
    package static func of(_ loaded: LoadedConfiguration, _ file: SourceFile) -> RunbookFile {
        RunbookFile(
            file: file,
            diagnostics: loaded.diagnostics,
            plan: nil,
            configurationSummary: self.summary(loaded),
            configuration: loaded.configuration == nil ? nil : loaded,
            called: loaded.files.filter { $0.path != file.path }
        )
    }

    /// Adds diagnostics for anything that the runbook needs and the configuration lacks, if the file is a valid
    /// runbook.
    ///
    /// The lint rules run again if the configuration's roles can change their result.
    package func compared(with loaded: LoadedConfiguration) -> RunbookFile {
        var compared = self
        guard let plan = compared.plan, let configuration = loaded.configuration else {
            return self
        }
        var roles = ConfiguredRoles(configuration.inventory, isComplete: loaded.assumedNodes == 0)
        roles.brake = (configuration.watch.startsBeforeRefusing, configuration.watch.breakerWindow)
        if roles.affects(plan) {
            let again = Self.compile(YAMLDocument.parse(self.file), roles: roles, reading: self.readKnownFile)
            compared.diagnostics = again.diagnostics
        }
        compared = compared.supplied(by: configuration)
        // With several clusters, it is enough that it fits the ones that list it, or else one.
        for cluster in ServedClusters(
            of: plan,
            in: compared,
            configuration,
            incomplete: loaded.incomplete,
            isManual: true
        ).configurations {
            let settled = ResolvedPlan(plan, by: cluster).plan
            let mismatches = RunbookFit.mismatches(
                of: settled,
                in: compared,
                requestedBy: "nobody",
                cluster,
                incomplete: loaded.incomplete
            )
            compared.diagnostics += mismatches.filter { [known = compared.diagnostics] in !known.contains($0) }
        }
        return compared
    }

    private static func checkTests(_ path: String) -> RunbookFile {
        let loaded = LoadedTests.load(path)
        var diagnostics = loaded.diagnostics
        if let tests = loaded.tests, let plan = loaded.plan {
            diagnostics += tests.mistakes(against: plan)
        }
        return RunbookFile(
            file: loaded.files.first ?? SourceFile(path: path, text: ""),
            diagnostics: diagnostics.inSourceOrder(),
            plan: nil,
            configurationSummary: "tests\(loaded.tests.map { ", \($0.cases.count.counted("case"))" } ?? ""), ",
            called: Array(loaded.files.dropFirst())
        )
    }

    private static func summary(_ loaded: LoadedConfiguration) -> String {
        let nodes = loaded.configuration.map { ", \($0.spanningInventory.nodes.count.counted("node"))" } ?? ""
        let environment = loaded.environment.map { " for the environment '\($0)'" } ?? ""
        let unset = loaded.incomplete.filter(\.reasons.isEmpty).map {
            "\($0.name) (\($0.missing.joined(separator: ", ")))"
        }
        let unread = loaded.incomplete.filter { !$0.reasons.isEmpty }
            .map { "\($0.name) (\($0.reasons.joined(separator: "; ")))" }
        let channels =
            (unset.isEmpty ? "" : ", channels with unset environment variables: \(unset.joined(separator: ", "))")
            + (unread.isEmpty ? "" : ", channels with unreadable secrets: \(unread.joined(separator: ", "))")
        let assumed =
            nodes.isEmpty || loaded.assumedNodes == 0 ? "" : " (\(loaded.assumedNodes) assumed for 'discover')"
        let secrets =
            loaded.assumedSecrets == 0 ? "" : ", \(loaded.assumedSecrets.counted("unavailable value")) assumed"
        return "a configuration\(environment)\(nodes)\(assumed)\(secrets)\(channels), "
    }

    /// Reads a file as this runbook has seen it, which in an editor may not be saved yet.
    private var readKnownFile: TextFile.Reader {
        { [files = self.files] path in
            files.first { $0.path == path }.map { .success(Array($0.text.utf8)) } ?? TextFile.readStored(path)
        }
    }

    private static func compile(
        _ document: YAMLDocument,
        roles: ConfiguredRoles = ConfiguredRoles(),
        reading read: TextFile.Reader? = nil
    ) -> RunbookFile {
        let called = CalledFiles(read ?? { TextFile.readStored($0) })
        var loader = RunbookLoader(knowsZone: SystemZones.knows) { called.read($0) }
        loader.zoneRules = { try? SystemZones.rules(of: $0) }
        loader.refusal = ProjectDirectory.refusal
        loader.isOwnEnvironment = ProjectDirectory.isOwnEnvironment
        let checked = CheckedRunbook(document, loader: loader, roles: roles)
        let selections = (checked.root?["targets"]?.mapping ?? []).map { ($0.key.text, $0.key.span) }
        var file = RunbookFile(
            file: checked.file,
            diagnostics: checked.diagnostics,
            plan: checked.plan,
            selections: Dictionary(selections) { first, _ in first },
            called: called.files,
            checked: checked
        )
        if let error = SupersededFailover.copy(checked.root) {
            (file.diagnostics, file.plan) = ([error], nil)
        }
        return file
    }
}

/// Reads the files of called runbooks and retains them, so that diagnostics can show their lines.
private final class CalledFiles: Sendable {
    private let state: Mutex<[String: SourceFile]> = Mutex([:])
    private let reader: TextFile.Reader

    init(_ reader: @escaping TextFile.Reader) {
        self.reader = reader
    }

    package var files: [SourceFile] {
        self.state.withLock { $0.values.sorted { $0.path < $1.path } }
    }

    func read(_ path: String) -> SourceFile? {
        if let known = self.state.withLock({ $0[path] }) {
            return known
        }
        guard case .success(let bytes) = self.reader(path) else {
            return nil
        }
        let file = SourceFile(path: path, text: String(decoding: bytes, as: UTF8.self))
        self.state.withLock { $0[path] = file }
        return file
    }
}

extension Diagnostic {
    package static func unreadableFile(_ path: String, _ reason: String) -> Self {
        let isLibraryName = (try? RunbookLibrary.bytes(of: path)) != nil
        let help =
            isLibraryName ? "write 'builtin:\(path)' for the built-in runbook" : "give the path of a runbook file"
        return Self(
            code: Code(100),
            severity: .error,
            message: "'\(path)' cannot be read: \(reason)",
            span: .wholeFile(path),
            // For a removed runbook, the reason has the step.
            help: RemovedRunbooks.step(for: path) == nil ? help : nil
        )
    }
}
