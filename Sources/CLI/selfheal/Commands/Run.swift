// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import Monitoring
import ProjectFiles
import RunCore
import RunPlan
import RunReports
import RunVocabulary
import RunbookCompiler
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import Synchronization
import SystemIO

struct Run: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run a runbook and follow its progress.",
        discussion: """
            A name is looked up in 'watch.runbooks' and 'watch.manual', and then among the files beside the \
            configuration and below its directory 'runbooks'.

            Progress goes to standard error, and the run's id and outcome to standard output. Ctrl-C cancels the run \
            and stops its commands. If 'selfheal serve' holds the store, the daemon executes the run, which \
            continues without this terminal.

            Exit status: 0 if the run succeeded or was not needed, 1 for another outcome, 2 for wrong usage, 3 for \
            an internal failure. A dry run exits with 0 whatever outcome it predicts.
            """
    )

    @Argument(help: "The runbook's name or file. With --server, only a name.")
    var file: String

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterOption

    @Option(name: .customLong("param"), help: "A parameter, as name=value. Repeatable.")
    var parameters: [String] = []

    @Option(
        name: .customLong("param-file"),
        help: "A secret parameter, as name=FILE. Repeatable."
    )
    var parameterFiles: [String] = []

    @Flag(help: "Probe, and print the whole job without changing anything. Commands and waits are assumed to succeed.")
    var dryRun = false

    @Flag(
        help:
            "In a dry run, execute the commands and requests that only read, on each host that the run would not have changed yet."
    )
    var runReads = false

    @Option(help: "The output format of a dry run; markdown is for a change request.")
    var format = DryRunFormat.text

    @Flag(help: "Print no progress.")
    var quiet = false

    @OptionGroup var expressions: ExpressionsFlag

    @Flag(
        name: [.customLong("force"), .customLong("anyway")],
        help:
            "Start even if another run of this runbook is unfinished or has a command in doubt, and override the present holds."
    )
    var anyway = false

    @OptionGroup var leftOut: LeftOutOptions

    @Flag(help: "Pause before each command, until you confirm it at the terminal or with 'selfheal resume RUN'.")
    var step = false

    func validate() throws {
        guard self.dryRun || !self.runReads && self.format == .text else {
            throw ValidationError(
                "\(self.runReads ? "--run-reads" : "--format") applies only to a dry run; add --dry-run"
            )
        }
    }

    func run() async throws {
        if let client = try self.remote.client() {
            try self.configuration.refuseSiteForServer()
            guard !self.runReads, self.parameterFiles.isEmpty else {
                throw ValidationError("--run-reads and --param-file work only on the daemon's machine")
            }
            let parameters = try self.parameters.namedValues(of: "--param")
            var options = RunOptions(cluster: self.cluster.name, parameters: parameters, force: self.anyway)
            options.step = self.step ? true : nil
            (options.skipHeld, options.exclude) = (self.leftOut.skipHeld, self.leftOut.exclude)
            if self.dryRun {
                return try await client.printDryRun(
                    of: self.file,
                    options,
                    isQuiet: self.quiet,
                    self.format,
                    showsExpressions: self.expressions.isSet
                )
            }
            return try await client.run(
                self.file,
                options,
                isQuiet: self.quiet,
                showsExpressions: self.expressions.isSet
            )
        }
        let file = try self.configuration.runbookPath(for: self.file)
        let (all, isComplete) = try await self.loadConfiguration(toRun: file)
        if self.dryRun, let difference = await self.configuration.difference(fromDaemonOf: all) {
            Terminal.printMessage("note: a real run would be refused: \(difference)")
        }
        var command = self
        command.cluster.name = self.cluster.name ?? Self.impliedCluster(of: file, in: all)
        try await isComplete ? command.start(file, all) : command.leaveToDaemon(file, all)
    }

    /// Returns the only cluster that lists a runbook without targets, if there is no default cluster.
    private static func impliedCluster(of file: String, in all: SelfhealConfiguration) -> String? {
        guard all.isUndeclared, let names = all.clusters(listing: file), Set(names).count == 1 else {
            return nil
        }
        return RunbookFile.load(file).plan?.selectsOwnNodes == false ? names[0] : nil
    }

    private func start(_ file: String, _ all: SelfhealConfiguration) async throws {
        let configuration = try all.selectingOrExit(self.cluster.name)
        var binding = try PreparedRun.load(
            file,
            run: RunNaming.fresh(),
            parameters: self.parameters,
            secretFiles: self.parameterFiles,
            configuration,
            isDryRun: self.dryRun
        ).binding
        let given = try ParameterValues.parse(self.parameters, for: binding.plan)
        // A daemon asks the coordinator itself, with its own credentials.
        let open = FailoverPair(of: binding.plan) == nil ? [] : ["primary", "secondary"].filter { given[$0] == nil }
        let order = self.order(
            binding.plan,
            binding.parameters.filter { !open.contains($0.key) },
            binding.secrets,
            from: file
        )
        try await binding.followCoordinator(beside: given, configuration)
        if self.dryRun {
            if await self.configuration.leavesProbes(toDaemonOf: all) {
                do {
                    return try await self.printDaemonsDryRun(of: order, all)
                } catch {
                    Terminal.printMessage(
                        "note: probing as this user, because the daemon did not: \(error.text.printable)"
                    )
                }
            }
            return try await self.printDryRun(of: binding, configuration)
        }
        binding.isStepwise = self.step ? true : nil
        binding.revision = order.revision
        try await self.submit(order, configuration)
        // No daemon holds the store, so this process becomes its engine.
        let session = try await LiveSession.open(all, isQuiet: self.quiet, showsExpressions: self.expressions.isSet) {
            try await self.submit(order, configuration)
        }
        let duties = self.configuration.accompany(session.control)
        defer { duties.cancel() }
        if !self.anyway {
            try await session.refuseIfInterrupted(of: binding.plan.runbook, inCluster: binding.inventory.home)
        }
        try await session.begin(binding, text: TextFile.text(of: file), holds: self.holds)
        try await session.finish(binding.run, despiteDoubt: self.anyway)
    }

    private var holds: HoldChoices {
        self.leftOut.choices(force: self.anyway)
    }

    private func order(
        _ plan: Plan,
        _ parameters: [String: Fact],
        _ secrets: [String: SecretReference]?,
        from file: String
    ) -> ManualRunOrder {
        var order = ManualRunOrder(
            plan: plan,
            parameters: parameters,
            secrets: secrets,
            source: TextFile.text(of: file),
            isAnyway: self.anyway
        )
        (order.holds, order.cluster, order.isStepwise) = (self.holds, self.cluster.name, self.step)
        order.revision = self.configuration.revision(ofRunbook: file)
        return order
    }

    /// Sends the runbook as it is written, for the daemon to apply its settings, defaults and checks.
    private func leaveToDaemon(_ file: String, _ partial: SelfhealConfiguration) async throws {
        let plan = try PreparedRun.compile(file, partial).plan
        let order = self.order(
            plan,
            try ParameterValues.parse(self.parameters, for: plan),
            try ParameterValues.secrets(self.parameters, files: self.parameterFiles, for: plan),
            from: file
        )
        guard self.dryRun else {
            try await self.submit(order, partial)
            try ControlFailure.daemonStopped.exit()
        }
        do {
            try await self.printDaemonsDryRun(of: order, partial)
        } catch {
            try error.exit()
        }
    }

    private func printDaemonsDryRun(
        of order: ManualRunOrder,
        _ configuration: SelfhealConfiguration
    ) async throws(ControlFailure) {
        let options = DryRunOptions(
            width: Terminal.width(of: STDERR_FILENO),
            showsExpressions: self.expressions.isSet,
            runsReads: self.runReads
        )
        let result = try await OperatorClient(configuration: configuration, timeLimit: Document.timeLimit).dryRun(
            order,
            options
        )
        await StoreState(configuration: configuration).printFreezeNotice()
        result.print(isQuiet: self.quiet, self.format, showsExpressions: self.expressions.isSet)
    }

    /// Lets the store's daemon execute the run, and returns only if there is none.
    private func submit(_ order: ManualRunOrder, _ configuration: SelfhealConfiguration) async throws {
        let session = RemoteSession(configuration, isQuiet: self.quiet, showsExpressions: self.expressions.isSet)
        try await self.configuration.refuseOtherSite(ofDaemonOf: configuration)
        try await self.configuration.refuseSettings(ignoredBy: session)
        try await session.submit(.carryOut(order))
    }

    private func printDryRun(of binding: RunBinding, _ configuration: SelfhealConfiguration) async throws {
        let (store, now) = (StoreState(configuration: configuration), SystemWallClock().now)
        await store.printFreezeNotice()
        var binding = binding
        do {
            binding = try await self.holds.applied(to: binding, under: store.nodeRecords().holds(at: now), at: now)
        } catch {
            try error.exit()
        }
        binding.countApprovers(among: configuration.possibleApprovers)
        let width = Terminal.width(of: STDERR_FILENO)
        let empty = DryRunReport(of: binding, width: width, showsExpressions: self.expressions.isSet)
        let dryRun = DryRun(binding: binding, configuration: configuration, runsReads: self.runReads)
        let isCondensed = self.format.isCondensed(showingExpressions: self.expressions.isSet)
        let report = try await dryRun.run(empty) { line in
            switch line {
            case .job(let text) where self.format == .text && !isCondensed: Terminal.printText(text)
            case .progress(let text) where !self.quiet && !isCondensed: Terminal.printMessage(text)
            case .job, .progress: break
            }
        }
        let preview = RunPreview(report, at: now)
        let result = DryRunResult(lines: [], summary: report.summary, json: report.json.prettyText, preview: preview)
        result.print(isQuiet: self.quiet, self.format, showsExpressions: self.expressions.isSet)
    }

    private func loadConfiguration(toRun file: String) async throws -> (SelfhealConfiguration, isComplete: Bool) {
        if let standalone = try self.configuration.standalone(toRun: file) {
            return (standalone, true)
        }
        return try await self.configuration.loadForRun()
    }
}

enum RunNaming {
    private static let letters = Array("abcdefghjkmnpqrstuvwxyz23456789")
    private static let tailCount = 31 * 31 * 31 * 31
    /// It is no multiple of 31, so a process uses every tail before it repeats one; random tails would collide in a burst.
    private static let stride = 570_781
    private static let position = Atomic(Int.random(in: 0..<tailCount))

    /// Returns a unique run id such as `20261121-034210-x7k2`, which sorts by time and is easy to read aloud.
    static func fresh() -> RunID {
        let now = CivilDateTime(seconds: Int64(time(nil)))
        let day = now.dateText.filter(\.isNumber)
        let clock = now.timeText.filter(\.isNumber)
        var number = self.position.add(self.stride, ordering: .relaxed).newValue % self.tailCount
        var tail = ""
        for _ in 0..<4 {
            tail.append(self.letters[number % self.letters.count])
            number /= self.letters.count
        }
        return RunID("\(day)-\(clock)-\(tail)")
    }
}

/// `--setting name=value`, for commands that read no configuration.
enum SettingValues {
    /// Applies the settings to the plan, or exits with status 2 if they are invalid.
    static func settle(_ plan: Plan, _ given: [String]) throws -> Plan {
        try ParameterValues.refuseConflicts(among: given)
        var settled = plan
        let known = Set(plan.allSettings.map(\.setting.name)).sorted()
        var values: [String: String] = [:]
        for text in given {
            guard let equals = text.firstIndex(of: "=") else {
                try ParameterValues.refuse("'\(text)' is not a valid setting; write --setting name=value")
            }
            let name = String(text[..<equals])
            guard known.contains(name) else {
                let all = known.isEmpty ? "none" : known.joined(separator: ", ")
                try ParameterValues.refuse("'\(plan.runbook)' has no setting '\(name)'; available: \(all)")
            }
            values[name] = String(text[text.index(after: equals)...])
        }
        if let mismatch = settled.settle(values).first {
            let kind = mismatch.setting.kind.example
            try ParameterValues.refuse(
                "'\(mismatch.text)' is not a valid value for '\(mismatch.setting.name)'; expected \(kind)"
            )
        }
        if let unknown = settled.addZonesOfSettings(loading: SystemZones.zone).first {
            try ParameterValues.refuse(
                "'\(unknown.value.text)' is not a valid value for '\(unknown.name)'; expected a time zone such as Europe/Berlin"
            )
        }
        return settled
    }
}

enum ParameterValues {
    /// Resolves each parameter from the given value or its default.
    static func read(_ given: [String], for plan: Plan) throws -> [String: Fact] {
        var values = try self.parse(given, for: plan)
        for parameter in plan.parameters where values[parameter.name] == nil && parameter.kind != .secret {
            guard let value = parameter.defaultValue else {
                try self.refuse("the parameter '\(parameter.name)' is required; add --param \(parameter.name)=…")
            }
            values[parameter.name] = value
        }
        if let refusal = plan.refusal(of: values) {
            try self.refuse(refusal)
        }
        return values
    }

    /// Parses the given values, without defaults.
    static func parse(_ given: [String], for plan: Plan) throws -> [String: Fact] {
        try self.refuseConflicts(among: given)
        var values: [String: Fact] = [:]
        for text in given {
            guard let equals = text.firstIndex(of: "=") else {
                try self.refuse("'\(text)' is not a valid parameter; write --param name=value")
            }
            let name = String(text[..<equals])
            let value = String(text[text.index(after: equals)...])
            guard let parameter = plan.parameters.first(where: { $0.name == name }) else {
                let known = plan.parameters.map(\.name).joined(separator: ", ")
                try self.refuse(
                    "'\(plan.runbook)' has no parameter '\(name)'; available: \(known.isEmpty ? "none" : known)"
                )
            }
            if parameter.kind == .secret {
                continue
            }
            guard let fact = ParameterText.fact(value, of: parameter.kind) else {
                try self.refuse("'\(value)' is not a valid value for '\(name)'; expected \(parameter.kind.example)")
            }
            values[name] = fact
        }
        return values
    }

    /// Refuses options of the form `name=value` that give one name two values, because one of them would be dropped.
    static func refuseConflicts(among given: [String]) throws {
        var seen: [Substring: String] = [:]
        for text in given {
            let name = text.prefix { $0 != "=" }
            if let earlier = seen.updateValue(text, forKey: name), earlier != text {
                try self.refuse("'\(name)' is given twice; give it once, and write a list as \(name)=a,b")
            }
        }
    }

    /// Reads the references of the secret parameters.
    ///
    /// Options never carry the secrets themselves, because other users can see them.
    static func secrets(
        _ given: [String],
        files: [String],
        for plan: Plan
    ) throws -> [String: SecretReference]? {
        try self.refuseConflicts(among: given + files)
        var references: [String: SecretReference] = [:]
        let secrets = plan.parameters.filter { $0.kind == .secret }.map(\.name)
        for text in files {
            guard let equals = text.firstIndex(of: "="), text.index(after: equals) < text.endIndex else {
                try self.refuse("'\(text)' names no file; write --param-file name=path")
            }
            let name = String(text[..<equals])
            guard secrets.contains(name) else {
                try self.refuse("'\(plan.runbook)' has no secret parameter '\(name)'")
            }
            references[name] = .file(String(text[text.index(after: equals)...]).absolutePath)
        }
        for text in given {
            guard let equals = text.firstIndex(of: "="), secrets.contains(String(text[..<equals])) else {
                continue
            }
            let name = String(text[..<equals])
            guard let reference = SecretReference(text: String(text[text.index(after: equals)...])) else {
                try self.refuse(
                    "'\(name)' is a secret, and other users can see the command line; write --param-file "
                        + "\(name)=PATH, or --param '\(name)=${VARIABLE}' or '\(name)=${vault:PATH#KEY}'"
                )
            }
            if case .file(let path) = reference {
                references[name] = .file(path.absolutePath)
            } else {
                references[name] = reference
            }
        }
        for name in secrets where references[name] == nil {
            try self.refuse("the secret '\(name)' is required; add --param-file \(name)=PATH")
        }
        return references.isEmpty ? nil : references
    }

    fileprivate static func refuse(_ text: String) throws -> Never {
        Terminal.printMessage(text)
        throw ExitCode.askedWrongly
    }
}
