// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
package import RunPlan
import RunSimulator
import RunVocabulary
package import RunbookSource
package import RunbookYAML

/// Reads a test file from YAML, and reports all its errors in one pass.
///
/// A case is a scenario plus an `expect`. It is merged from `given`, the case and its table row, and then passed to the
/// scenario reader.
package struct TestFileReader {
    /// The maximum number of cases, including table rows.
    ///
    /// Each needs at least one simulation.
    package static let caseLimit = 2_000

    private static let form = ScenarioReader.Form(
        what: "the case",
        nameKey: "case",
        keys: .testCase,
        help: "a case begins with 'case: NAME'"
    )

    let mistakes = ScenarioErrors()
    /// The runbook, from which the keys that a case leaves out are derived.
    private var plan: Plan?
    /// The names of all cases, including invalid ones.
    private var names: [Spanned<String>] = []
    private var otherExpectations: [Expectation] = []

    /// Reads a test file.
    ///
    /// - Returns: No file if any case has an error, because a passing report must cover all cases.
    package static func read(_ root: YAMLNode, for plan: Plan? = nil) -> (file: TestFile?, diagnostics: [Diagnostic]) {
        let (draft, diagnostics) = self.draft(root, for: plan)
        return (diagnostics.hasErrors ? nil : draft, diagnostics)
    }

    /// Reads as much of a test file as possible, for finding further errors without running it.
    package static func draft(_ root: YAMLNode, for plan: Plan? = nil) -> (file: TestFile?, diagnostics: [Diagnostic]) {
        var reader = TestFileReader()
        reader.plan = plan
        let file = reader.file(root)
        var diagnostics: [Diagnostic] = []
        // `given` is read once per case, so remove the duplicate diagnostics.
        var seen: Set<Diagnostic> = []
        for diagnostic in reader.mistakes.diagnostics where seen.insert(diagnostic).inserted {
            diagnostics.append(diagnostic)
        }
        return (file, diagnostics.inSourceOrder())
    }

    /// Whether the file appears to be a test file.
    package static func isTestFile(_ root: YAMLNode) -> Bool {
        root["tests"] != nil || root["cases"] != nil && root["steps"] == nil
    }

    private mutating func file(_ root: YAMLNode) -> TestFile? {
        guard let fields = ScenarioFields(root, what: "the test file", keys: .testFile, self.mistakes) else {
            return nil
        }
        let remedy = "write tests: RUNBOOK.yaml, relative to this file"
        guard Self.isTestFile(root) else {
            // This is another kind of file, so do not report its keys.
            self.mistakes.report(.scenarioMissing("tests", in: "the test file", at: root.span, help: remedy))
            return nil
        }
        defer { fields.finish() }
        let runbook = fields.require("tests", because: remedy).flatMap {
            node in fields.text(of: node, "tests").map { Spanned($0, at: node.span) }
        }
        _ = fields.text("title")
        let given = fields.take("given").map { self.given($0) }
        let help = "write cases: [{ case: NAME, expect: { outcome: succeeded } }]"
        let nodes = fields.require("cases", because: help) == nil ? nil : fields.elements("cases")
        if let nodes, nodes.isEmpty, !self.mistakes.diagnostics.hasErrors {
            self.mistakes.report(.scenarioMissing("case", in: "'cases'", at: root.span, help: help))
        }
        let cases = self.cases(nodes ?? [], given ?? nil)
        self.reportTwins()
        let exemptions = fields.elements("cannot_be_walked").compactMap { self.exemption($0) }
        return runbook.map {
            TestFile(runbook: $0, cases: cases, exemptions: exemptions, otherExpectations: self.otherExpectations)
        }
    }

    private func reportTwins() {
        var first: [String: SourceSpan] = [:]
        for name in self.names where !name.value.isEmpty {
            if let span = first[name.value] {
                self.mistakes.report(.testDuplicateCase(name.value, at: name.span, first: span))
            } else {
                first[name.value] = name.span
            }
        }
    }

    // MARK: Cases

    private func given(_ node: YAMLNode) -> YAMLNode? {
        guard ScenarioFields(node, what: "'given'", keys: .given, self.mistakes) != nil else {
            return nil
        }
        return self.refusing(["case", "table", "row"], in: node, "'given'")
    }

    /// Removes and reports the keys that are not allowed here.
    private func refusing(_ keys: [String], in node: YAMLNode, _ what: String) -> YAMLNode {
        for key in keys {
            if let pair = node.pair(key) {
                self.mistakes.report(.scenarioUnknownKey(key, in: what, at: pair.key.span, known: Self.knownHere))
            }
        }
        return node.without(keys)
    }

    private static let knownHere = ["any scenario key"] + KeyTable.given.ownKeys.map(\.name)

    /// Reads all cases, up to the limit.
    private mutating func cases(_ nodes: [YAMLNode], _ given: YAMLNode?) -> [TestCase] {
        var cases: [TestCase] = []
        var count = 0
        for node in nodes {
            // YAML aliases can expand a few lines into many rows, so count the rows before reading them.
            count += max(node["table"]?.sequence?.count ?? 1, 1)
            guard count <= Self.caseLimit else {
                self.mistakes.report(.testTooMany("cases", limit: Self.caseLimit, at: node.span))
                return cases
            }
            cases += self.cases(node, given)
        }
        return cases
    }

    /// The case, or one for each row of its table.
    private mutating func cases(_ node: YAMLNode, _ given: YAMLNode?) -> [TestCase] {
        guard ScenarioFields(node, what: "a case", keys: .testCase, self.mistakes) != nil else {
            return []
        }
        let whole = given.map { $0.given(to: node) } ?? node
        guard let table = node["table"] else {
            return self.test(whole, row: nil).map { [$0] } ?? []
        }
        guard let rows = table.sequence, !rows.isEmpty else {
            self.mistakes.report(.scenarioShape("'table'", needed: "a list of at least one row", found: table))
            return []
        }
        var cases: [TestCase] = []
        for row in rows {
            cases += self.row(row, of: whole).map { [$0] } ?? []
        }
        return cases
    }

    private mutating func row(_ row: YAMLNode, of whole: YAMLNode) -> TestCase? {
        guard let fields = ScenarioFields(row, what: "a row", keys: .row, self.mistakes) else {
            return nil
        }
        let help = "name the row, such as row: the approval times out"
        guard let node = fields.require("row", because: help), let name = fields.text(of: node, "row") else {
            return nil
        }
        let own = self.refusing(["case", "table"], in: row.without(["row"]), "a row")
        return self.test(whole.without(["table"]).given(to: own), row: Spanned(name, at: node.span))
    }

    private mutating func test(_ node: YAMLNode, row: Spanned<String>?) -> TestCase? {
        let (read, diagnostics) = self.scenario(node)
        for diagnostic in diagnostics {
            self.mistakes.report(diagnostic)
        }
        let name = node["case"]?.scalar?.text ?? ""
        let span = row?.span ?? node["case"]?.span ?? node.span
        let title = row.map { "\(name) (\($0.value))" } ?? name
        self.names.append(Spanned(title, at: span))
        guard let fields = ScenarioFields(node, what: "the case", keys: .testCase, self.mistakes) else {
            return nil
        }
        let mistakesBefore = self.mistakes.diagnostics.count
        let expectation = fields.take("expect").flatMap { self.expectation($0, nodes: read?.cluster.nodeNames) }
        let isLeftOut = node["expect"] == nil && !fields.isMisspelt("expect")
        if isLeftOut || expectation?.isEmpty == true && self.mistakes.diagnostics.count == mistakesBefore {
            self.mistakes.report(.testExpectsNothing(name, at: span))
        }
        let seed = fields.int("seed").map { UInt64($0) } ?? 1
        let count = fields.int("seeds").map { UInt64($0) } ?? 1
        guard var scenario = read, let expectation else {
            self.otherExpectations += expectation.map { [$0] } ?? []
            return nil
        }
        scenario.span = span
        return TestCase(
            name: Spanned(title, at: span),
            scenario: scenario,
            seeds: seed...(seed + count - 1),
            expectation: expectation
        )
    }

    private func scenario(_ node: YAMLNode) -> (scenario: Scenario?, diagnostics: [Diagnostic]) {
        if let plan = self.plan {
            return ScenarioCompletion.read(node, as: Self.form, for: plan)
        }
        let (scenario, diagnostics) = ScenarioReader.read(node, as: Self.form)
        guard node["cluster"] == nil else {
            return (scenario, diagnostics)
        }
        // The generated nodes are unknown without the runbook, so errors about nodes would be wrong.
        let aboutNodes = diagnostics.filter {
            [607, 700].contains($0.code.number) || $0.cause == .missingKey("cluster")
        }
        return (nil, diagnostics.filter { !aboutNodes.contains($0) || $0.code.number == 601 })
    }

    // MARK: Exemptions

    private func exemption(_ node: YAMLNode) -> CoverageExemption? {
        guard let fields = ScenarioFields(node, what: "an entry of 'cannot_be_walked'", keys: .exemption, self.mistakes)
        else {
            return nil
        }
        defer { fields.finish() }
        let step = fields.require("step").flatMap { value in
            fields.text(of: value, "step").map { Spanned($0, at: value.span) }
        }
        let exits = fields.require("on", because: "name the transition, such as on: failed").map { value in
            fields.texts(of: value, "on").map { Spanned($0.text, at: $0.span) }
        }
        let because = fields.require("because", because: "explain why no case can cover this transition").flatMap {
            fields.text(of: $0, "because")
        }
        guard let step, let exits, let because else {
            return nil
        }
        return CoverageExemption(step: step, exits: exits, because: because, span: node.span)
    }
}
