// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// A real sshd on loopback with a small service manager, and a configuration whose nodes all log in to it.
///
/// Each node has at most one process, which the node's service starts and stops.
package final class ServiceHost {
    private static let manager = #"""
        cd "${0%/*}" || exit 1
        [ "$3" = unrecorded ] || echo "$1 $2" >>ledger
        runs() { [ -f "$1.pid" ] && grep -qs . /proc/"$(cat "$1.pid")"/task/*/cmdline; }
        if [ "$1" != start ]; then
            ! runs "$2" || kill "$(cat "$2.pid")"
            while runs "$2"; do sleep 0.02; done
            rm -f "$2.pid"
        fi
        if [ "$1" != stop ] && ! runs "$2"; then
            # A shell starts a background command with INT and QUIT ignored.
            setsid env --default-signal sh "$2.command" </dev/null >>"$2.log" 2>&1 &
            echo $! >"$2.pid"
        fi
        """#

    package let project: Project
    package let port: ClosedPort
    private var daemon: TestProcess?
    private var nodes: [(name: String, entry: String)] = []

    package var directory: String { self.project.directory }
    /// The home directory of the logins, which holds the receipts.
    package var home: String { "\(self.directory)/home" }
    /// The notifications that were sent to `oncall`.
    package var notices: String { self.text(of: "notices") }
    /// The commands that the service manager has received from runs, such as `restart web1`.
    package var ledger: [String] { self.text(of: "ledger").split(separator: "\n").map(String.init) }

    /// With `hasCertificate`, the key `ca` signs a host certificate without principals.
    package init(hasCertificate: Bool = false) async throws {
        self.project = try Project(["service": Self.manager])
        self.port = try ClosedPort()
        try FileManager.default.createDirectory(atPath: self.home, withIntermediateDirectories: true)
        if getuid() == 0 {
            try FileManager.default.createDirectory(atPath: "/run/sshd", withIntermediateDirectories: true)
        }
        for key in ["host_key", "user_key"] + (hasCertificate ? ["ca"] : []) {
            let words = ["-q", "-t", "ed25519", "-N", "", "-C", "test", "-f", "\(self.directory)/\(key)"]
            try #require(try await runProgram("/usr/bin/ssh-keygen", words) == 0)
        }
        if hasCertificate {
            let words = ["-q", "-h", "-I", "test", "-s", "\(self.directory)/ca", "\(self.directory)/host_key.pub"]
            try #require(try await runProgram("/usr/bin/ssh-keygen", words) == 0)
        }
        // With SHLVL, Debian's bash does not read ~/.bashrc for remote commands.
        let settings = """
            ListenAddress 127.0.0.1:\(self.port.port)
            HostKey \(self.directory)/host_key
            AuthorizedKeysFile \(self.directory)/user_key.pub
            \(hasCertificate ? "HostCertificate \(self.directory)/host_key-cert.pub" : "")
            PidFile none
            StrictModes no
            UsePAM no
            PasswordAuthentication no
            SetEnv SHLVL=2 HOME=\(self.home)

            """
        let file = try Selfheal.write(settings, "sshd_config", in: self.directory)
        let log = "\(self.directory)/sshd.log"
        self.daemon = try TestProcess("/usr/sbin/sshd", ["-D", "-f", file, "-E", log])
        try await waitUntil("sshd to listen") { self.text(of: "sshd.log").contains("Server listening") }
    }

    /// Ends sshd and the nodes' processes.
    package func stop() {
        for node in self.nodes {
            if let process = Int32(self.text(of: "\(node.name).pid").trimmingCharacters(in: .newlines)) {
                kill(process, SIGKILL)
            }
        }
        self.daemon.take()?.stop()
    }

    package func text(of file: String) -> String {
        (try? String(contentsOfFile: "\(self.directory)/\(file)", encoding: .utf8)) ?? ""
    }

    /// Adds a node and starts its process.
    ///
    /// Its service is named after its role.
    package func add(
        _ name: String,
        role: String,
        port: UInt16,
        portName: String = "main",
        command: [String]
    ) async throws {
        let commands = ["start", "stop", "restart"].map { "\($0): [sh, \(self.directory)/service, \($0), \(name)]" }
        let key = self.text(of: "host_key.pub").trimmingCharacters(in: .newlines)
        let entry = """
            { name: \(name), host: 127.0.0.1, port: \(port), roles: [\(role)], ssh: { host_key: \(key) }, \
            \(portName == "main" ? "" : "ports: { \(portName): \(port) },") \
            services: { \(role): { \(commands.joined(separator: ", ")) } } }
            """
        self.nodes.append((name, entry))
        let line = "exec " + command.map { "'\($0)'" }.joined(separator: " ")
        _ = try Selfheal.write(line + "\n", "\(name).command", in: self.directory)
        try await self.control("start", name)
    }

    /// Starts or stops a node's process, without an entry in the ledger.
    package func control(_ verb: String, _ node: String) async throws {
        try #require(try await runProgram("/bin/sh", ["\(self.directory)/service", verb, node, "unrecorded"]) == 0)
    }

    /// Writes the configuration, with more sections.
    package func configure(_ more: String = "") throws {
        let text = """
            cluster: { name: test, nodes: [\(self.nodes.map(\.entry).joined(separator: ", "))] }
            ssh: { user: \(NSUserName()), port: \(self.port.port), identity_file: user_key }
            people: [{ name: ada, unix_user: \(NSUserName()), roles: [sre] }]
            security: { requester_may_approve: true }
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            \(more)

            """
        _ = try Selfheal.write(text, "selfheal.yaml", in: self.directory)
    }

    /// Starts a run of a built-in runbook.
    package func start(
        _ runbook: String,
        _ parameters: String...,
        environment: [String: String] = [:]
    ) throws -> Running {
        let words = ["run", "builtin:\(runbook)"] + parameters.flatMap { ["--param", $0] }
        return try Running(self.project.arguments(words), environment: environment)
    }

    /// Waits until the run asks for approval, and grants it.
    package func approve(_ run: Running) async throws {
        try await run.says("--digest ")
        let match = try #require(run.complaint.firstMatch(of: /approve (\S+) \w+ --digest/))
        let vote = try await self.project.run("approve", String(match.1))
        try #require(vote.status == 0, "\(vote)")
    }
}
