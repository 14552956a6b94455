// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CronCalendar
package import RunPlan
package import RunbookSource
package import RunbookYAML

/// Loads called runbooks and validates time zone names.
///
/// It is injected because this module does no I/O. `selfheal check` reads files, an editor uses its open documents, and
/// a test uses a dictionary.
package struct RunbookLoader: Sendable {
    /// Returns the file at a path, or `nil`.
    let file: @Sendable (String) -> SourceFile?
    /// Returns the reason that a runbook may not take a script or a file's content from a path, or `nil`.
    package var refusal: @Sendable (_ path: String, _ runbook: String) -> String? = { _, _ in nil }
    /// Returns whether a path leads to the file with Selfheal's own environment variables.
    package var isOwnEnvironment: @Sendable (_ path: String, _ runbook: String) -> Bool = { _, _ in false }
    /// Whether the system has this time zone.
    ///
    /// It returns `true` if that cannot be checked.
    package let knowsZone: @Sendable (String) -> Bool

    /// Returns the rules of a time zone, or `nil` where no plan is run.
    package var zoneRules: @Sendable (String) -> ZoneRules? = { _ in nil }

    package init(
        knowsZone: @escaping @Sendable (String) -> Bool = { _ in true },
        _ file: @escaping @Sendable (String) -> SourceFile?
    ) {
        self.file = file
        self.knowsZone = knowsZone
    }

    package func zone(named name: String) -> PlanZone? {
        self.zoneRules(name).map { PlanZone(name: name, periods: $0.periods(in: PlanZone.span)) }
    }

    /// Finds nothing.
    package static let none = RunbookLoader { _ in nil }

    /// A loaded file's syntax, even if it has errors, and its structural diagnostics.
    package struct Loaded: Sendable {
        package var syntax: RunbookSyntax?
        package var diagnostics: [Diagnostic]
        /// The hooks that it has.
        package var hooks: [String] = []
        /// The text, whose comments can waive errors.
        package var document: YAMLDocument?
    }

    /// Loads a runbook; `hooks` has the path of the runbook for each hook that its caller fills.
    package func load(_ path: String, hooks: [String: String] = [:]) -> Loaded? {
        self.file(path).map { self.parse(YAMLDocument.parse($0, features: .runbook), hooks: hooks) }
    }

    /// Parses a runbook with its hooks and with the files that its steps name.
    package func parse(_ document: YAMLDocument, hooks: [String: String] = [:]) -> Loaded {
        guard let root = document.root else {
            return Loaded(syntax: nil, diagnostics: document.diagnostics)
        }
        var texts = ProjectTexts(loader: self, path: document.file.path)
        var points = HookPoints(
            filled: hooks.mapValues { path in
                self.file(path).flatMap { YAMLDocument.parse($0, features: .runbook).root?["parameters"]?.mapping }
                    ?? []
            }
        )
        let prepared = root.replacingSteps { step in points.expanded(step) ?? texts.inlined(step).map { [$0] } }
        let (syntax, shape) = RunbookParser.parse(points.addingParameters(to: prepared ?? root), scripts: texts.scripts)
        let diagnostics = document.diagnostics + texts.diagnostics + points.diagnostics + shape
        return Loaded(syntax: syntax, diagnostics: diagnostics, hooks: points.offered, document: document)
    }

    /// Resolves the name of a runbook that is called from the file at `path`.
    ///
    /// A bare name such as `restart_brokers` is a file in the caller's directory. A name with a slash or an extension
    /// is a path relative to it. `builtin:NAME` is a shipped runbook.
    package static func path(of name: String, from path: String) -> String {
        if let builtin = BuiltinPath.resolve(name, from: path) {
            return builtin
        }
        let isPath = name.contains("/") || name.hasSuffix(".yaml") || name.hasSuffix(".yml")
        let file = isPath ? name : "\(name).yaml"
        guard !file.hasPrefix("/") else {
            return self.normal(file)
        }
        let directory = path.split(separator: "/", omittingEmptySubsequences: false).dropLast().joined(separator: "/")
        return self.normal(path.contains("/") ? "\(directory)/\(file)" : file)
    }

    /// Removes `.` from a path, and `..` where possible.
    package static func normal(_ path: String) -> String {
        var parts: [Substring] = []
        for part in path.split(separator: "/") where part != "." {
            if part == "..", let last = parts.last, last != ".." {
                parts.removeLast()
            } else {
                parts.append(part)
            }
        }
        return (path.hasPrefix("/") ? "/" : "") + parts.joined(separator: "/")
    }
}
