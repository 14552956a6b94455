// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
package import RunbookSource

/// Diagnostics for `monitors:` and for the names in maintenance windows.
extension Diagnostic {
    package static func methodForNoNode(_ method: String, _ needs: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(570),
            severity: .warning,
            message: "the method '\(method)' applies to no node",
            span: span,
            help: "\(needs); the method is ignored"
        )
    }

    static func monitorOfNoPort(
        _ port: String,
        _ nodes: [NodeName],
        known: [String],
        at span: SourceSpan
    ) -> Self {
        let ports = known.isEmpty ? "none" : known.joined(separator: ", ")
        let subject = nodes.count == 1 ? "'\(nodes[0])' has" : "\(nodes.abbreviatedList) have"
        let remedy =
            Addition.entry(forPort: port).map { "add '\($0.text)' to each node" }
            ?? "add the port under 'ports:', give its number, or limit the monitor with 'roles'"
        return Self(
            code: Code(571),
            severity: .error,
            message: "\(subject) no port '\(port)'",
            span: span,
            help: "\(nodes.count == 1 ? "its" : "their") ports are: \(ports); \(remedy)"
        )
    }

    package static func monitorWithoutCondition(_ method: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(572),
            severity: .error,
            message: "a '\(method)' monitor needs a 'healthy' condition",
            span: span,
            help: "add one, such as healthy: \"result.value > 0.0\""
        )
    }

    package static func duplicateSymptom(_ name: String, _ node: String, at span: SourceSpan, first: SourceSpan) -> Self
    {
        Self(
            code: Code(573),
            severity: .error,
            message: "two monitors of '\(node)' report the symptom '\(name)'",
            span: span,
            notes: [Note(message: "the other one is here", span: first)],
            help: "rename one symptom, or give the monitors different 'roles'"
        )
    }

    package static func duplicateMonitor(
        _ name: String,
        _ node: String,
        at span: SourceSpan,
        first: SourceSpan
    ) -> Self {
        Self(
            code: Code(573),
            severity: .error,
            message: "'\(node)' has two monitors called '\(name)'",
            span: span,
            notes: [Note(message: "the other one is here", span: first)],
            help: "give one a different 'name', so that logs and metrics can distinguish them"
        )
    }

    package static func unknownConfiguredZone(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(575),
            severity: .error,
            message: "unknown time zone '\(name)'",
            span: span,
            help: "use an IANA name such as Europe/Berlin; 'ls /usr/share/zoneinfo' lists them"
        )
    }

    package static func unwatchedWindowRunbook(_ name: String, known: [String], at span: SourceSpan) -> Self {
        let watched = known.isEmpty ? "none" : known.joined(separator: ", ")
        return Self(
            code: Code(576),
            severity: .error,
            message: "the window applies to '\(name)', which is not a watched runbook",
            span: span,
            help: "runbooks under 'watch:': \(watched)"
        )
    }

    package static func unwatchableRunbook(_ path: Spanned<String>, _ reason: String, remedy: String? = nil) -> Self {
        self.error(
            582,
            "'\(path.value)' cannot be watched: \(reason)",
            at: path.span,
            help: remedy ?? "until this is fixed, the daemon pages and does not load the file"
        )
    }

    package static func tokenInTheOpen(at span: SourceSpan, url: SourceSpan) -> Self {
        Self(
            code: Code(577),
            severity: .error,
            message: "the token would be sent unencrypted",
            span: span,
            notes: [Note(message: "because of this address", span: url)],
            help: "use https://; only an API on this machine, such as 'kubectl proxy', may be used without TLS"
        )
    }

    package static func noKubernetes(at span: SourceSpan) -> Self {
        Self(
            code: Code(578),
            severity: .error,
            message: "the address of the Kubernetes API is not configured",
            span: span,
            help: "add 'kubernetes: { url: …, token: \"${file:…}\", ca_file: … }' beside 'monitoring'"
        )
    }

    package static func noVantagePoint(_ name: String, known: [String], at span: SourceSpan) -> Self {
        Self(
            code: Code(579),
            severity: .error,
            message: "'\(name)' cannot be a vantage point, because it is not a node with SSH access",
            span: span,
            help: known.isEmpty
                ? "add 'ssh:' to a node, and use that node"
                : "use a node with SSH access: \(known.joined(separator: ", "))"
        )
    }

    package static func tooManyVantagePoints(_ count: Int, most: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(580),
            severity: .error,
            message: "\(count) vantage points are too many",
            span: span,
            help: "list at most \(most), in different locations"
        )
    }

    package static func monitorOfNoRole(_ role: String, known: [String], at span: SourceSpan) -> Self {
        Self(
            code: Code(574),
            severity: .error,
            message: "no node has the role '\(role)'",
            span: span,
            help: known.isEmpty ? "give a node this role under 'roles:'" : "available: \(known.joined(separator: ", "))"
        )
    }
}
