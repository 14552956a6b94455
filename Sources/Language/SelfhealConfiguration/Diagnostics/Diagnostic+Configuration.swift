// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
package import RunbookSource

/// Diagnostics for configuration errors.
extension Diagnostic {
    /// Reports an unsupported key.
    ///
    /// For a partly supported section, the help may point to the equivalent setting.
    package static func unsupportedKey(_ key: String, at span: SourceSpan) -> Self {
        let instead = UnsupportedKeys.instead[key]
        let other = instead.map { "\($0); " } ?? ""
        let help = "\(other)you can remove it; the rest of the file is still used"
        return self.warning(500, "this version ignores '\(key)'", at: span, help: help)
    }

    static func unusedCoordinator(by user: String = "this version", at span: SourceSpan, help: String) -> Self {
        self.warning(500, "\(user) ignores 'coordination_service'", at: span, help: help)
    }

    static func failoverWithoutStandby(at span: SourceSpan, help: String) -> Self {
        self.warning(500, "'failover' applies only to standby instances, and there is none", at: span, help: help)
    }

    static func notKept(_ words: String, at span: SourceSpan, help: String) -> Self {
        self.error(583, "'\(words)' is not supported, and is unsafe to ignore", at: span, help: help)
    }

    static func lacking(_ what: String, for key: Spanned<String>, help: String) -> Self {
        self.error(584, "'\(key.value)' has no effect without \(what)", at: key.span, help: help)
    }

    // MARK: Settings

    package static func badDefault(_ given: GivenDefault, _ kind: PlanParameter.Kind) -> Self {
        self.error(
            132,
            "this is not a valid \(given.isFixed ? "value" : "default") for the parameter '\(given.name.value)'",
            at: given.value.span,
            help: kind == .secret
                ? "a secret cannot have a \(given.isFixed ? "fixed value" : "default")"
                : "the runbook '\(given.runbook.value)' expects \(kind.example)"
        )
    }

    package static func defaultOfNothing(_ given: GivenDefault, known: [String]) -> Self {
        self.error(
            132,
            "the runbook '\(given.runbook.value)' has no parameter '\(given.name.value)'",
            at: given.name.span,
            help: DidYouMean.help(for: given.name.value, among: known)
                ?? "available: \(known.isEmpty ? "none" : known.joined(separator: ", "))"
        )
    }

    package static func defaultsOfAnother(_ given: GivenDefault, than runbook: String) -> Self {
        self.warning(
            133,
            "these \(given.isFixed ? "fixed parameters" : "defaults") do not apply to '\(runbook)'",
            at: given.runbook.span,
            help: "did you mean '\(runbook)'?"
        )
    }

    package static func unknownFixedRunbook(_ name: Spanned<String>, known: [String]) -> Self {
        let suggestion = DidYouMean.suggestion(for: name.value, among: known).map { "did you mean '\($0)'? " } ?? ""
        return self.warning(
            133,
            "these parameters are fixed for '\(name.value)', which is neither built in nor listed under 'watch:'",
            at: name.span,
            help: "\(suggestion)write the name that follows 'runbook:' in the file, and list the file in 'watch.manual'"
        )
    }

    package static func badSettingName(_ name: String, at span: SourceSpan) -> Self {
        self.error(
            108,
            "'\(name)' is not a valid setting name",
            at: span,
            help: "start with a letter a-z, then use a-z, 0-9 and '_', up to 64 characters"
        )
    }

    package static func badSettingValue(
        _ given: GivenSetting,
        _ kind: PlanParameter.Kind,
        runbook: String
    ) -> Self {
        self.error(
            132,
            "'\(given.value.value)' is not a valid value for the setting '\(given.name.value)'",
            at: given.value.span,
            help: "the runbook '\(runbook)' expects \(kind.example)"
        )
    }

    package static func unreadSetting(_ name: Spanned<String>, runbook: String, known: [String]) -> Self {
        Self(
            code: Code(133),
            severity: .warning,
            message: "the runbook '\(runbook)' has no setting '\(name.value)'",
            span: name.span,
            help: "available: \(known.joined(separator: ", "))",
            typo: DidYouMean.typo(for: name.value, among: known)
        )
    }

    // MARK: Environment

    package static func missingVariable(_ name: String, at span: SourceSpan) -> Self {
        self.error(
            501,
            "the environment variable '\(name)' is not set",
            at: span,
            help: "export it before starting selfheal; under systemd, use 'EnvironmentFile='"
        )
    }

    package static func badReference(isExpression: Bool, at span: SourceSpan) -> Self {
        self.error(
            502,
            isExpression
                ? "expressions are not allowed in the configuration"
                : "this is not a valid reference to an environment variable",
            at: span,
            help: "write ${NAME} with letters, digits and '_', ${file:PATH}, ${vault:PATH#KEY} or ${consul:KEY}; "
                + "for a literal '${' write '$${'"
        )
    }

    // MARK: Nodes

    package static func noNodes(at span: SourceSpan, help: String) -> Self {
        self.error(503, "the cluster has no nodes", at: span, help: help)
    }

    package static func duplicateNode(_ name: String, at span: SourceSpan, first: SourceSpan) -> Self {
        self.error(
            504,
            "two nodes are named '\(name)'",
            at: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "give each its own 'name'; a host that runs two services is two nodes"
        )
    }

    package static func duplicateAddress(_ address: String, at span: SourceSpan, first: SourceSpan) -> Self {
        self.error(
            505,
            "two nodes have the address '\(address)'",
            at: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "give each node its own host or port, so that probes can distinguish them"
        )
    }

    package static func duplicateID(_ id: Int, role: String, at span: SourceSpan, first: SourceSpan) -> Self {
        self.error(
            506,
            "two nodes of role '\(role)' have the id \(id)",
            at: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "use each node's own 'broker.id' or 'myid'"
        )
    }

    package static func evenVoters(_ count: Int, at span: SourceSpan) -> Self {
        self.warning(
            507,
            "an ensemble of \(count) voters tolerates no more failures than one of \(count - 1)",
            at: span,
            help: "use an odd number, or make one member an observer with 'voter: false' here and in its own "
                + "configuration"
        )
    }

    package static func badConfiguredName(_ name: String, what: String, at span: SourceSpan) -> Self {
        let article = what.first.map { "aeiou".contains($0) } == true ? "an" : "a"
        return self.error(
            508,
            "'\(name)' is not a valid name for \(article) \(what)",
            at: span,
            help: "start with a letter or digit, then use letters, digits, '.', '_', '-' and '@'"
        )
    }

    package static func badHost(_ host: String, at span: SourceSpan) -> Self {
        self.error(
            509,
            "'\(host)' is not a valid host",
            at: span,
            help: "write only a name or an address, such as kafka1.example.com or 10.0.4.7; put the port in 'port'"
        )
    }

    package static func relativeDirectory(_ key: String, _ path: String, at span: SourceSpan) -> Self {
        self.error(
            510,
            "'\(path)' is not an absolute path",
            at: span,
            help: "'\(key)' is a directory on the node, so it must begin with '/'"
        )
    }

    // MARK: Access

    package static func badHostKey(_ problem: String, at span: SourceSpan) -> Self {
        self.error(
            511,
            "the host key \(problem)",
            at: span,
            help: "paste the type and key ('ssh-ed25519 AAAA…') from /etc/ssh/ssh_host_ed25519_key.pub on the node"
        )
    }

    package static func noHostKey(_ node: String, at span: SourceSpan) -> Self {
        self.warning(
            512,
            "commands cannot run on '\(node)', because it has no host key",
            at: span,
            help: "add 'ssh: { host_key: … }' with the line of /etc/ssh/ssh_host_ed25519_key.pub on the node"
        )
    }

    package static func emptyCommand(_ verb: String, at span: SourceSpan) -> Self {
        self.error(513, "the command of '\(verb)' is empty", at: span, help: "write [systemctl, \(verb), kafka]")
    }

    // MARK: People

    package static func duplicatePerson(_ name: String, at span: SourceSpan, first: SourceSpan) -> Self {
        self.error(
            514,
            "two people are named '\(name)'",
            at: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "give each person a unique name, because approvals are counted by name"
        )
    }

    package static func sharedUnixUser(_ user: String, at span: SourceSpan, first: SourceSpan) -> Self {
        self.error(
            515,
            "two people have the unix user '\(user)'",
            at: span,
            notes: [Note(message: "the first is here", span: first)],
            help: "give each person their own unix user, so that one user cannot approve twice"
        )
    }

    // MARK: Channels

    package static func duplicateChannel(_ name: String, at span: SourceSpan) -> Self {
        self.error(
            516,
            "two channels are named '\(name)'",
            at: span,
            help: "move this one to 'channels:' and rename it"
        )
    }

    package static func badMailServer(_ server: String, at span: SourceSpan) -> Self {
        self.error(
            517,
            "'\(server)' is not a valid mail server URL",
            at: span,
            help: "write smtp://mail.example.com:587, or smtps://mail.example.com:465"
        )
    }

    package static func badMailAddress(_ address: String, at span: SourceSpan) -> Self {
        self.error(
            518,
            "'\(address)' is not a valid mail address",
            at: span,
            help: "write name@example.com or Name <name@example.com>"
        )
    }

    package static func badWebAddress(in channel: String, at span: SourceSpan) -> Self {
        self.error(519, "the URL of \(channel) is not valid", at: span, help: "write https://host/path")
    }

    package static func badChannelProxy(in channel: String, at span: SourceSpan) -> Self {
        self.error(
            519,
            "the proxy of \(channel) is not a URL",
            at: span,
            help: "write http://host:port (or https://, socks5://, socks5h://), or 'none' to connect directly"
        )
    }

    package static func secretInFile(_ key: String, at span: SourceSpan) -> Self {
        self.warning(
            520,
            "the secret '\(key)' is in plain text, visible to anyone who can read this file",
            at: span,
            help: "write \"${NAME}\" to read it from the environment, or \"${file:/etc/selfheal/NAME}\" to read it "
                + "from a file"
        )
    }

    package static func passwordInTheOpen(at span: SourceSpan) -> Self {
        self.error(
            521,
            "the password would be sent unencrypted",
            at: span,
            help: "write 'tls: required', or remove 'tls'; only a server on this machine may be used without TLS"
        )
    }

    package static func noRecipients(at span: SourceSpan) -> Self {
        self.error(523, "the mail channel has no recipients", at: span, help: "add them: to: [oncall@example.com]")
    }

    // MARK: Monitoring

    package static func badSpan(_ key: String, _ text: String, least: Milliseconds, at span: SourceSpan) -> Self {
        self.error(
            533,
            "'\(text)' is not a valid duration for '\(key)'",
            at: span,
            help: least == .zero
                ? "write it like 30s, 5m or 1h30m" : "write it like 30s, 5m or 1h30m, and at least \(least)"
        )
    }

    package static func timeoutExceedsInterval(
        _ timeout: Milliseconds,
        _ every: Milliseconds,
        at span: SourceSpan,
        interval: SourceSpan? = nil
    ) -> Self {
        self.error(
            534,
            "the probe timeout (\(timeout)) is not shorter than the interval (\(every))",
            at: span,
            notes: interval.map { [Note(message: "the interval is here", span: $0)] } ?? [],
            help: "make 'timeout' shorter than 'interval'; otherwise an unresponsive node delays its next probe"
        )
    }

    package static func badApprover(_ text: String, at span: SourceSpan) -> Self {
        self.error(535, "'\(text)' is not a valid approver", at: span, help: "write role:NAME or person:NAME")
    }

    package static func noApprovers(_ approver: Approver, _ people: [Person], at span: SourceSpan) -> Self {
        let known =
            switch approver {
            case _ where people.isEmpty: "the configuration has no 'people:'; add the operators with their roles"
            case .role: "roles in 'people:': " + Set(people.flatMap(\.roles)).sorted().joined(separator: ", ")
            case .person: "available people: " + people.map(\.name.text).joined(separator: ", ")
            }
        return self.error(536, "no entry of 'people:' matches \(approver.text)", at: span, help: known)
    }

    package static func unknownWatchChannel(_ name: String, known: [String], at span: SourceSpan) -> Self {
        self.error(
            537,
            "there is no channel '\(name)'",
            at: span,
            help: known.isEmpty
                ? "add it under 'notifications: { channels: … }'"
                : "available channels: \(known.joined(separator: ", "))"
        )
    }

    package static func badWindow(_ what: String, at span: SourceSpan) -> Self {
        self.error(
            544,
            what,
            at: span,
            help: "write { from: 2026-11-22 01:00, to: 2026-11-22 03:00 }, or { cron: \"0 2 * * sun\", lasts: 2h }"
        )
    }

    package static func badClockTime(_ text: String, at span: SourceSpan) -> Self {
        self.error(
            545,
            "'\(text)' is not a valid time",
            at: span,
            help:
                "write the local time in 'timezone' (default UTC), such as 2026-11-22 03:30, or 2026-11-22T03:30+01:00"
        )
    }

    package static func badWindowTime(_ message: String, _ help: String, at span: SourceSpan) -> Self {
        self.error(546, message, at: span, help: help)
    }

    // MARK: HTTP

    package static func badListenAddress(_ text: String, at span: SourceSpan) -> Self {
        self.error(
            540,
            "'\(text)' is not a valid listen address",
            at: span,
            help: "write an address of this machine and a port: 127.0.0.1:9480, 0.0.0.0:9480, \"[::1]:9480\""
        )
    }

    package static func noKeyOrTwo(_ what: String, at span: SourceSpan) -> Self {
        self.error(
            541,
            "\(what) needs exactly one kind of authentication",
            at: span,
            help:
                "write token: \"${NAME}\", or signing_key: \"${NAME}\"; 'open: true' trusts every user of "
                + "this machine"
        )
    }

    static func senderWithoutSecret(_ sender: HTTPSettings.Forge, at span: SourceSpan) -> Self {
        self.error(
            541,
            "the sender '\(sender.rawValue)' needs '\(sender.secretKey)'",
            at: span,
            help: "write \(sender.secretKey): \"${NAME}\", with the secret that the Git server has for this webhook"
        )
    }

    package static func shortSecret(_ what: String, least: Int, at span: SourceSpan) -> Self {
        self.error(
            543,
            "the key of \(what) is too short",
            at: span,
            help: "use at least \(least) bytes, such as the output of 'openssl rand -hex 32'"
        )
    }

    // MARK: Keys

    static func error(
        _ number: UInt16,
        _ message: String,
        at span: SourceSpan,
        notes: [Note] = [],
        help: String
    ) -> Self {
        Self(code: Code(number), severity: .error, message: message, span: span, notes: notes, help: help)
    }

    private static func warning(_ number: UInt16, _ message: String, at span: SourceSpan, help: String) -> Self {
        Self(code: Code(number), severity: .warning, message: message, span: span, help: help)
    }
}
