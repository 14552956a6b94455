// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Checks the right to control a service, without using it.
extension ServiceReader {
    struct Rights {
        var isGranted: Bool?
        var problem = ""
        /// The line that sudoers lacks.
        var sudoers = ""
    }

    /// Prints a program's path, also from the `sbin` directories that sudo searches.
    private static let locate = #"PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin; command -v "$1""#
    private static let polkit = "/usr/share/dbus-1/system-services/org.freedesktop.PolicyKit1.service"

    private var user: String { self.node.ssh?.user ?? "" }
    private var plainLogin: Node { self.node.becoming(BecomeChoice.none) }

    func rights(given reading: ServiceReading) async throws(NoReply) -> Rights {
        switch self.service.privilege(for: .start, on: self.node) {
        case .root, .sudoIfAllowed: try await self.rightsOfRoot()
        case .sudo: try await self.rightsOfSudo()
        case .login: try await self.rightsOfLogin(given: reading)
        }
    }

    private func rightsOfRoot() async throws(NoReply) -> Rights {
        let shell = try await self.path(of: "sh") ?? "/bin/sh"
        do {
            _ = try await self.run(["true"], on: self.node.becoming(.user(Become(user: "root"))))
            return Rights(isGranted: true)
        } catch {
            // Without the key 'sudo', systemd may still accept the login user.
            let isNeeded = self.service.privilege(for: .start, on: self.node) == .root
            return Rights(isGranted: isNeeded ? false : nil, problem: error.problem, sudoers: self.sudoers([[shell]]))
        }
    }

    private func rightsOfLogin(given reading: ServiceReading) async throws(NoReply) -> Rights {
        let advice = "set 'sudo: true' on the service"
        switch self.service.driver(for: .start) {
        case nil:
            for program in Set(self.changes.compactMap(\.first)).sorted() where try await self.path(of: program) == nil
            {
                return Rights(isGranted: false, problem: "the host has no program '\(program)'")
            }
            return self.user == "root"
                ? Rights(isGranted: true) : Rights(problem: "the rights of its own commands cannot be checked")
        case _ where self.user == "root": return Rights(isGranted: true)
        case .container where reading.isRunning != nil && reading.state != .missing: return Rights(isGranted: true)
        case .container:
            let problem = "'\(self.user)' cannot see the container; if it belongs to root, \(advice)"
            return Rights(isGranted: false, problem: problem, sudoers: try await self.rightsOfSudo().sudoers)
        case .systemd where reading.hasJob == nil: return Rights(problem: "systemd did not describe the unit")
        case .systemd:
            let hasPolkit = try await self.run(["test", "-e", Self.polkit], on: self.plainLogin).status == 0
            return Rights(
                isGranted: hasPolkit ? nil : false,
                problem:
                    "systemd denies '\(self.user)'\(hasPolkit ? " unless a polkit rule allows it" : ""); \(advice)",
                sudoers: try await self.rightsOfSudo().sudoers
            )
        }
    }

    private func rightsOfSudo() async throws(NoReply) -> Rights {
        guard self.node.ssh?.sudoPassword == nil else {
            return try await self.rightsOfRoot()
        }
        let rules = try await self.run(["env", "LC_ALL=C", "COLUMNS=9999", "sudo", "-n", "-l"], on: self.plainLogin)
        let listing = SudoListing(rules.lines)
        var rights = Rights(isGranted: true)
        var lacking: [[String]] = []
        for command in self.changes + self.aids {
            let isNeeded = self.changes.contains(command)
            guard let path = try await self.path(of: command[0]) else {
                if isNeeded { return Rights(isGranted: false, problem: "the host has no program '\(command[0])'") }
                continue
            }
            let words = [path] + command.dropFirst()
            let isAllowed =
                rules.status == 0
                ? try await self.run(Service.sudo + ["-l"] + command, on: self.plainLogin).status == 0 : false
            guard !isAllowed || listing.mayAskPassword(for: words) else {
                continue
            }
            // The state, the events and the log need the engine too, with changing arguments.
            let entry = ContainerEngine(rawValue: command[0]) == nil ? words : [path]
            lacking += lacking.contains(entry) ? [] : [entry]
            if isNeeded, rights.isGranted == true {
                rights.isGranted = isAllowed ? nil : false
                rights.problem =
                    "sudo \(isAllowed ? "may" : "does") not let '\(self.user)' run '\(command.joined(separator: " "))' without a password"
            }
        }
        if rules.status == 127 || rules.errors.contains("a tty") {
            rights.problem = "sudo cannot be used: \(rules.failure)"
        }
        rights.sudoers = lacking.isEmpty ? "" : self.sudoers(lacking)
        return rights
    }

    /// The commands that a controllable service must allow.
    private var changes: [[String]] {
        [ServiceVerb.start, .stop, .restart].compactMap { self.service.commands[$0.rawValue] }
    }

    /// The further commands that run through sudo.
    private var aids: [[String]] {
        let verbs: [ServiceVerb] = self.service.driver(for: .status)?.unit == nil ? [.reload, .status] : [.reload]
        let reset = self.service.driver(for: .start)?.unit.map { ["systemctl", "reset-failed", $0] }
        return (verbs.map { self.service.commands[$0.rawValue] } + [reset, self.logsCommand]).compactMap { $0 }
    }

    private func path(of program: String) async throws(NoReply) -> String? {
        try await self.run(["sh", "-c", Self.locate, "locate", program], on: self.plainLogin).lines.last.map(
            String.init
        )
    }

    private func sudoers(_ commands: [[String]]) -> String {
        let tag = self.node.ssh?.sudoPassword == nil ? "NOPASSWD: " : ""
        return "\(SudoListing.entry([self.user])) ALL=(root) \(tag)"
            + commands.map(SudoListing.entry).joined(separator: ", ")
    }
}
