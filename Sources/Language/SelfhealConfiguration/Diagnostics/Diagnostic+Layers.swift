// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource
import RunbookYAML

/// Diagnostics for configuration layers.
extension Diagnostic {
    package static func unreadableLayer(_ path: String, _ reason: String, at span: SourceSpan) -> Self {
        let help = "a relative path starts at the directory of the file that contains it"
        return self.error(560, "'\(path)' cannot be read: \(reason)", at: span, help: help)
    }

    static func inheritedNodes(_ first: String, count: Int, in environment: String, at span: SourceSpan) -> Self {
        let more = count > 1 ? " and \(count - 1) more" : ""
        return Self(
            code: Code(597),
            severity: .warning,
            message: "the environment '\(environment)' has its own nodes, and also inherits '\(first)'\(more)",
            span: span,
            help: "move the inherited nodes into their own environment; to share them, add '{ name: \(first) }' to "
                + "this list"
        )
    }

    package static func includeCycle(_ chain: [String], at span: SourceSpan) -> Self {
        self.error(
            561,
            "a file includes itself: \(chain.joined(separator: " → "))",
            at: span,
            help: "remove one of these 'include:' entries, or move the shared part into a third file"
        )
    }

    package static func tooManyFiles(depth: Int, files: Int, at span: SourceSpan) -> Self {
        self.error(
            562,
            "too many files are included",
            at: span,
            help: "a configuration can have at most \(files) files, nested at most \(depth) levels deep"
        )
    }

    package static func nothingForEnvironment(
        _ name: String,
        file: String,
        known: [String],
        at span: SourceSpan,
        typo: Typo? = nil
    ) -> Self {
        Self(
            code: Code(563),
            severity: .error,
            message: "the environment '\(name)' has no overrides",
            span: span,
            help: "write '\(file)', or 'environments: { \(name): … }'"
                + (known.isEmpty ? "" : "; available: \(known.joined(separator: ", "))"),
            typo: typo
        )
    }

    package static func badSetting(at span: SourceSpan) -> Self {
        self.error(
            564,
            "this is not a valid key=value setting",
            at: span,
            help:
                "write --set monitoring.interval=5s; quote a key that contains a dot: "
                + "nodes.\"a.example.com\".port=22"
        )
    }

    package static func tooManySettings(limit: Int, at span: SourceSpan) -> Self {
        self.error(
            564,
            "'--set' is given more than \(limit) times",
            at: span,
            help: "put the values in a file, and include it"
        )
    }

    package static func nothingToChange(
        _ name: String,
        in list: String,
        at span: SourceSpan,
        known: [String]
    ) -> Self {
        let shown = known.prefix(8).map { "'\($0)'" }.joined(separator: ", ") + (known.count > 8 ? ", …" : "")
        return Self(
            code: Code(565),
            severity: .error,
            message: "'\(list)' has no '\(name)' to change",
            span: span,
            help:
                "available: \(known.isEmpty ? "none" : shown); to add a new one, write it as a list element "
                + "with its name",
            typo: DidYouMean.typo(for: name, among: known)
        )
    }

    package static func fewBrokers(_ count: Int, least: Int, at span: SourceSpan, environment: SourceSpan) -> Self {
        self.error(
            566,
            "production needs at least \(least) brokers, but there are \(count)",
            at: span,
            notes: [Note(message: "the environment is set to production here", span: environment)],
            help: "with fewer, losing one broker leaves no spare replica; list all brokers, or use another environment"
        )
    }

    package static func unreadableSecret(_ path: String, _ reason: String, at span: SourceSpan) -> Self {
        self.error(
            567,
            "the secret in '\(path)' cannot be read: \(reason)",
            at: span,
            help: "the user that runs selfheal must be able to read the file, and it must hold only the value"
        )
    }

    package static func misplacedLayerKey(_ key: String, at span: SourceSpan) -> Self {
        self.error(
            568,
            "'\(key)' is not allowed here",
            at: span,
            help:
                "it belongs at the top level of a file, not in an environment, 'base_config' or '--set'"
        )
    }

    /// Returns a diagnostic that names the kind of file, if it is clearly not a configuration.
    static func foreign(_ root: YAMLNode) -> Self? {
        if let play = root.sequence?.first, let pair = play.pair("hosts") {
            let help = "list the hosts under 'cluster:', and turn the playbook's tasks into the steps of a runbook"
            return self.error(
                569,
                "this is an Ansible playbook, not a Selfheal configuration",
                at: pair.key.span,
                help: help
            )
        }
        let keys = Set((root.mapping ?? []).map(\.key.text))
        let isOurs = keys.contains("cluster") || keys.contains("clusters") && !keys.contains("apiVersion")
        let found: (what: String, key: String, help: String)? =
            if keys.isSuperset(of: ["apiVersion", "kind"]) {
                (
                    "a Kubernetes object", "apiVersion",
                    "if it is a ConfigMap, save the text under 'data:' as a separate file"
                )
            } else if keys.contains("jobs"), keys.contains("on") || keys.contains("name") {
                ("a CI workflow", "jobs", "use the file that it deploys")
            } else if keys.contains("services"), keys.contains("version") {
                (
                    "a Compose file", "services",
                    "list its nodes under 'cluster:', with their hosts and ports"
                )
            } else if keys.contains("infrastructure_assessment") {
                (
                    "a questionnaire", "infrastructure_assessment",
                    "'selfheal capacity' reads it; for other commands, list the nodes under 'cluster:'"
                )
            } else {
                nil
            }
        guard !isOurs, let found, let pair = root.pair(found.key) else {
            return nil
        }
        return self.error(
            569,
            "this is \(found.what), not a Selfheal configuration",
            at: pair.key.span,
            help: found.help
        )
    }
}
