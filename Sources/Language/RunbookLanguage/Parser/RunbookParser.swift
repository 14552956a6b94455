// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// Parses a runbook's syntax tree from YAML nodes.
///
/// It reports all structural errors: unknown and missing keys, wrong types, invalid values, durations without units,
/// and expression syntax errors. The compiler resolves names.
package struct RunbookParser {
    let sink: DiagnosticSink
    /// The texts of the scripts and their neighbours, by their normalized paths from the runbook.
    var scripts: [String: String] = [:]

    /// Parses a runbook.
    ///
    /// - Returns: The syntax, even if it has errors, and the diagnostics. There is no syntax if not even a name was
    ///   found, or if it has a form of another tool.
    package static func parse(
        _ root: YAMLNode,
        scripts: [String: String] = [:]
    ) -> (syntax: RunbookSyntax?, diagnostics: [Diagnostic]) {
        var (syntax, found, known) = self.parseAsWritten(root, scripts)
        if found.hasErrors, let examples = ForeignForms.diagnostics(in: root, replacing: found) {
            return (nil, examples)
        }
        var meant = root
        var reported: [Diagnostic] = []
        // The content of a misspelt key is read after the correction, and may contain further typos.
        for _ in 0..<Self.readings {
            let misplaced = MisplacedKeys(&found, in: meant, known: known)
            let misspelt = MisspeltKeys(found)
            guard misplaced != nil || misspelt != nil else {
                break
            }
            reported += misplaced?.diagnostics ?? []
            let moved = misplaced?.corrected(meant) ?? meant
            let corrected = misspelt?.corrected(moved) ?? moved
            (syntax, found, known) = self.parseAsWritten(corrected, scripts)
            if let misspelt {
                reported += misspelt.diagnostics(taking: &found, in: meant)
            }
            meant = corrected
        }
        return (syntax, (reported + found).inSourceOrder())
    }

    private static let readings = 3

    /// Returns the syntax, the diagnostics, and the key table of each mapping.
    private static func parseAsWritten(
        _ root: YAMLNode,
        _ scripts: [String: String]
    ) -> (syntax: RunbookSyntax?, diagnostics: [Diagnostic], known: [SourceSpan: KeyTable]) {
        let sink = DiagnosticSink(memory: RunbookMemory(of: root))
        let syntax = RunbookParser(sink: sink, scripts: scripts).runbook(root)
        return (syntax, sink.diagnostics, sink.tables)
    }

    private func runbook(_ root: YAMLNode) -> RunbookSyntax? {
        let help = "a runbook begins with 'runbook: NAME' and has 'steps:'"
        guard var reader = MappingReader(root, what: "the runbook", keys: .runbook, sink: self.sink, help: help) else {
            return nil
        }
        let name = reader.requiredText("runbook", because: help)
        if let name, !Naming.isRunbookName(name.value) {
            self.sink.report(.badName(name.value, what: "runbook", at: name.span))
        }
        var syntax = RunbookSyntax(name: name ?? Spanned("unnamed", at: root.span))
        self.define(&reader)
        syntax.title = reader.plainText("title")
        syntax.severity = reader.word("severity")
        syntax.owner = reader.plainText("owner")
        syntax.description = self.description(&reader)
        syntax.parameters =
            reader.named("parameters", "a mapping of names to parameters")?.map(self.parameter) ?? []
        syntax.settings = reader.named("settings", "a mapping of names to settings")?.map(self.setting) ?? []
        syntax.selections =
            reader.named("targets", "a mapping of names to selections")?.map(self.selection) ?? []
        for element in reader.elements("triggers", "a list of triggers") ?? [] {
            self.trigger(element, &syntax)
        }
        syntax.autonomy = reader.text("autonomy")
        syntax.isForMassFailure = reader.flag("mass_failure")
        syntax.skipsHeld = reader.flag("skip_held")
        syntax.fresh = reader.duration("fresh")
        syntax.deadline = reader.interval("deadline")
        syntax.locks = reader.elements("locks", "a list of locks")?.compactMap(self.lock) ?? []
        syntax.properties = reader.elements("properties", "a list of properties")?.compactMap(self.property) ?? []
        syntax.assumptions = reader.take("assume").flatMap(self.assumptions)
        if let steps = reader.require("steps", because: "list the runbook's steps under 'steps:'") {
            let blocks = self.blocks(steps, of: "the runbook", under: "steps")
            let defaults = self.defaults(&reader, of: nil)
            syntax.steps = self.layOut(blocks, defaults)
        }
        syntax.reportTo = (reader.texts("report_to") ?? []).compactMap { reader.plain($0, "report_to") }
        self.rejectEmptyList(
            "report_to",
            &reader,
            needed: "at least one channel",
            help: "name a channel, or remove 'report_to'"
        )
        self.sink.runbook?.isInEnding = true
        syntax.onFailure = reader.take("on_failure").flatMap(self.onFailure)
        syntax.finally = reader.take("finally").map { self.steps($0, of: "'finally'", under: "finally") }
        syntax.outputs = self.runbookOutputs(&reader)
        syntax.definitions = self.sink.runbook?.definitions.syntax ?? []
        reader.finish()
        return syntax
    }

    /// Reads `define`, before any expression that may use it.
    private func define(_ reader: inout MappingReader) {
        let entries = (reader.named("define", "a mapping of names to expressions") ?? []).map { name, node in
            self.checkName(name, what: "expression")
            return (name: name, value: reader.expression(node, name.value))
        }
        self.sink.runbook?.definitions.add(entries, self.sink)
    }

    // MARK: Parameters, settings, selections, triggers, locks

    private func parameter(name: Spanned<String>, node: YAMLNode) -> ParameterSyntax {
        var role: Spanned<String>?
        var pattern: Spanned<String>?
        var parameter = self.value(.parameter, name, node, "{ type: string }", ParameterSyntax.Kind.allCases) {
            reader in
            role = reader.plainText("role")
            pattern = reader.text("pattern")
            return self.parameterDefault(&reader)
        }
        if let role, let kind = parameter.kind?.value, !kind.holdsNodes {
            self.sink.report(.roleWithoutNodes(name.value, at: role.span))
        }
        (parameter.role, parameter.pattern) = (role, pattern)
        return parameter
    }

    /// Parses a setting.
    ///
    /// It needs a default because the configuration may omit it, and it cannot be secret because it is stored in the
    /// plan.
    private func setting(name: Spanned<String>, node: YAMLNode) -> ParameterSyntax {
        let kinds = ParameterSyntax.Kind.ofSettings
        let setting = self.value(.setting, name, node, "{ type: duration, default: 2m }", kinds) { reader in
            reader.requiredText("default", because: "the default applies if the configuration does not set it")
        }
        if let kind = setting.kind, kind.value == .secret {
            self.sink.report(.secretSetting(name.value, at: kind.span))
        } else if let kind = setting.kind, !kinds.contains(kind.value) {
            self.sink.report(.parameterTypeOfSetting(name.value, kind.value.rawValue, at: kind.span))
        }
        return setting
    }

    private func value(
        _ table: KeyTable,
        _ name: Spanned<String>,
        _ node: YAMLNode,
        _ example: String,
        _ kinds: [ParameterSyntax.Kind],
        _ readDefault: (inout MappingReader) -> Spanned<String>?
    ) -> ParameterSyntax {
        let what = table.name
        self.checkName(name, what: what)
        var value = ParameterSyntax(name: name, values: [])
        let help = "write \(name.value): \(example)"
        guard
            var reader = MappingReader(node, what: "\(what) '\(name.value)'", keys: table, sink: self.sink, help: help)
        else {
            return value
        }
        let words = kinds.map(\.rawValue).joined(separator: ", ")
        value.kind = reader.require("type", because: "use one of \(words)").flatMap { reader.word($0, "type") }
        value.values = reader.texts("values") ?? []
        value.defaultValue = readDefault(&reader)
        value.description = reader.text("description")?.value
        reader.finish()
        return value
    }

    private func selection(name: Spanned<String>, node: YAMLNode) -> SelectionSyntax {
        self.checkName(name, what: "selection")
        let help = "write \(name.value): { role: NAME }"
        guard
            var reader = MappingReader(
                node,
                what: "selection '\(name.value)'",
                keys: .selection,
                sink: self.sink,
                help: help
            )
        else {
            return SelectionSyntax(name: name, isIncomplete: true)
        }
        let before = self.sink.diagnostics.count
        var selection = SelectionSyntax(
            name: name,
            role: reader.text("role"),
            datacenter: reader.template("datacenter"),
            cluster: reader.template("cluster"),
            nodes: reader.someTemplates("nodes")
        )
        selection.labels = (reader.named("labels", "a mapping of labels to values") ?? []).compactMap { name, value in
            reader.template(value, name.value).map { EnvironmentSyntax(name: name, value: $0) }
        }
        selection.hasService = reader.bool("has_service")?.value == true
        selection.isIncomplete = !reader.unknownKeys.isEmpty || self.sink.diagnostics.count > before
        reader.finish()
        return selection
    }

    private func lock(_ node: YAMLNode) -> LockSyntax? {
        if node.scalar != nil {
            guard let reader = MappingReader.forTexts(self.sink, at: node.span) else {
                return nil
            }
            return reader.template(node, "locks").map { LockSyntax(name: $0, wait: nil) }
        }
        guard var reader = MappingReader(node, what: "a lock", keys: .lock, sink: self.sink) else {
            return nil
        }
        let name = reader.require("name").flatMap { reader.template($0, "name") }
        let wait = reader.duration("wait")
        let sharing = reader.text("sharing")
        reader.finish()
        return name.map { LockSyntax(name: $0, wait: wait, sharing: sharing) }
    }

    // MARK: Properties

    private func property(_ node: YAMLNode) -> PropertySyntax? {
        guard let reader = MappingReader(node, what: "a property", keys: .property, sink: self.sink) else {
            return nil
        }
        let kinds = reader.table.names
        let found = reader.pairs(of: kinds)
        guard let pair = found.first else {
            self.sink.report(.noProperty(reader.unknownKeys, kinds, at: node.span))
            return nil
        }
        defer { reader.finish() }
        if found.count > 1 {
            self.sink.report(.severalProperties(at: found[1].key.span, first: pair.key.span))
        }
        let (kind, body) = (pair.key.text, pair.value)
        guard kind != "exclusive" else {
            return self.periods(reader, at: pair.key.span)
        }
        guard var inner = MappingReader(body, what: "'\(kind)'", keys: reader.table.section(kind), sink: self.sink)
        else {
            return nil
        }
        defer { inner.finish() }
        switch kind {
        case "never":
            if let together = inner.texts("together") {
                inner.table = inner.table.filter { $0 == "together" }
                return .neverTogether(steps: together, at: pair.key.span)
            }
            let isAboutTruth = inner.flag("truth")
            let (step, unless) = (inner.requiredText("step"), inner.requiredExpression("unless"))
            guard let step, let unless else {
                return nil
            }
            return .neverStep(step: step, unless: unless, isAboutTruth: isAboutTruth)
        case "before":
            let (first, then) = (self.someSteps("first", &inner), self.someSteps("then", &inner))
            guard let first, let then else {
                return nil
            }
            return .before(first: first, then: then)
        case "at_most":
            let count = inner.require("down_by_us").flatMap { _ in inner.int("down_by_us") }
            let selection = inner.requiredText("of")
            guard let count, let selection else {
                return nil
            }
            return .atMost(downByUs: count, of: selection)
        case "every_path":
            if inner.take("ends_within") != nil {
                inner.table = inner.table.filter { $0 == "ends_within" }
                return inner.duration("ends_within").map { .everyPathEndsWithin($0) }
            }
            let unless: Spanned<RunOutcome>? = inner.word("unless")
            if let step = inner.text("passes") {
                inner.table = inner.table.filter { $0 != "notifies" }
                return .everyPathPasses(step: step, unless: unless)
            }
            let channel = inner.requiredText("notifies", because: "or 'ends_within: 90m'")
            return channel.map { .everyPathNotifies(channel: $0, unless: unless) }
        case "every_change":
            let (after, until) = (self.someSteps("after", &inner), inner.texts("until"))
            return after.map { .everyChange(after: $0, until: until ?? []) }
        case "after_in_doubt":
            let (step, remedy) = (inner.requiredText("step"), inner.requiredText("do"))
            guard let step, let remedy else {
                return nil
            }
            return .afterInDoubt(step: step, remedy: remedy)
        default:
            guard let node = inner.require("ends") else {
                return nil
            }
            return inner.word(node, "ends").map { .possible(ends: $0) }
        }
    }

    private func periods(_ reader: MappingReader, at span: SourceSpan) -> PropertySyntax? {
        guard let entries = reader.named("exclusive", "a mapping of names to periods") else {
            return nil
        }
        let periods = entries.compactMap { name, node -> PropertySyntax.Period? in
            guard var inner = MappingReader(node, what: "a period", keys: .period, sink: self.sink) else {
                return nil
            }
            defer { inner.finish() }
            let isInitial = inner.flag("initially")
            let fromCalls = self.calls("from_calls", inner)
            return PropertySyntax.Period(
                name: name.value,
                isInitial: isInitial,
                from: (isInitial || !fromCalls.isEmpty ? inner.texts("from") : self.someSteps("from", &inner)) ?? [],
                until: inner.texts("until") ?? [],
                fromCalls: fromCalls,
                untilCalls: self.calls("until_calls", inner)
            )
        }
        guard Self.periodCounts.contains(entries.count) else {
            self.sink.report(.outOfRange("number of periods", entries.count, Self.periodCounts, at: span))
            return nil
        }
        return .exclusive(periods)
    }

    private func calls(_ key: String, _ reader: MappingReader) -> [CallSyntax] {
        (reader.elements(key, "a list of calls") ?? []).compactMap { node in
            guard var inner = MappingReader(node, what: "a call", keys: .call, sink: self.sink) else {
                return nil
            }
            defer { inner.finish() }
            return self.call(&inner)
        }
    }

    private static let periodCounts = 2...8

    /// A step, or a list of at least one.
    private func someSteps(_ key: String, _ reader: inout MappingReader) -> [Spanned<String>]? {
        guard let node = reader.require(key), let steps = reader.texts(key) else {
            return nil
        }
        guard !steps.isEmpty else {
            // Unreadable entries have already been reported.
            if node.sequence?.isEmpty ?? false {
                self.sink.report(.wrongShape(key, needed: "a step, or a list of steps", found: node, help: nil))
            }
            return nil
        }
        return steps
    }

    func checkName(_ name: Spanned<String>, what: String, cause: Diagnostic.Cause? = nil) {
        if !Naming.isName(name.value) {
            self.sink.report(.badName(name.value, what: what, cause: cause, at: name.span))
        }
    }
}

/// The rules for valid names.
package enum Naming {
    /// A name that expressions use: `[a-z][a-z0-9_]*`, at most 64 characters.
    package static func isName(_ text: String) -> Bool {
        self.isName(text, alsoAllowing: "_") && !self.expressionKeywords.contains(text)
    }

    /// CEL keywords, which cannot be used as names.
    package static let expressionKeywords: Set<String> = ["true", "false", "null", "in"]

    /// A runbook's name is also a file's name and may have hyphens.
    package static func isRunbookName(_ text: String) -> Bool {
        self.isName(text, alsoAllowing: "_-")
    }

    /// Checks a name by its bytes, because all allowed characters are ASCII.
    private static func isName(_ text: String, alsoAllowing extra: StaticString) -> Bool {
        guard let first = text.utf8.first, self.isLetter(first), text.utf8.count <= 64 else {
            return false
        }
        return text.utf8.allSatisfy { byte in
            self.isLetter(byte) || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
                || extra.withUTF8Buffer { $0.contains(byte) }
        }
    }

    private static func isLetter(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
    }
}
