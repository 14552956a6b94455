// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource

/// Diagnostics for SSH settings.
extension Diagnostic {
    package static func secretInConfiguration(_ what: String, at span: SourceSpan) -> Self {
        self.ssh(
            524,
            "\(what) must not be written in the configuration",
            at: span,
            help: "write ${NAME} for an environment variable, ${file:/etc/selfheal/passphrase} or ${vault:PATH#KEY}"
        )
    }

    package static func agentWithoutKey(at span: SourceSpan) -> Self {
        self.ssh(
            525,
            "'agent' needs 'public_key' to select a key",
            at: span,
            help: "add public_key: with the line from the .pub file; the agent's other keys are never offered"
        )
    }

    package static func unknownJump(_ name: String, known: [String], at span: SourceSpan) -> Self {
        self.ssh(
            526,
            "'\(name)' is neither a jump host nor a node with SSH access",
            at: span,
            help: "available: \(known.joined(separator: ", ")); add it to 'jump_hosts' with its address and host key"
        )
    }

    package static func jumpLoop(_ name: String, to node: String, at span: SourceSpan) -> Self {
        self.ssh(
            527,
            "the route to '\(node)' passes through '\(name)' twice",
            at: span,
            help: "the first jump host must be directly reachable; give it jump: none"
        )
    }

    package static func tooManyJumps(_ count: Int, to node: String, at span: SourceSpan) -> Self {
        self.ssh(
            528,
            "the route to '\(node)' has \(count) jump hosts; the limit is 3",
            at: span,
            help: "use fewer jump hosts"
        )
    }

    package static func jumpHostNamedLikeNode(_ name: String, at span: SourceSpan) -> Self {
        self.ssh(
            529,
            "'\(name)' is both a node and a jump host",
            at: span,
            help: "a node can be used as a jump host by its name; remove or rename this entry"
        )
    }

    package static func badPublicKey(_ problem: String, at span: SourceSpan) -> Self {
        self.ssh(
            532,
            "the agent's public key \(problem)",
            at: span,
            help: "paste the line of the .pub file, as 'ssh-add -L' prints it"
        )
    }

    private static func ssh(_ number: UInt16, _ message: String, at span: SourceSpan, help: String) -> Self {
        Self(code: Code(number), severity: .error, message: message, span: span, notes: [], help: help)
    }
}
