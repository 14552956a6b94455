// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Foundation
package import SSHClient
import TestSupport

/// A real sshd on loopback, with a temporary directory that is removed with it.
///
/// It runs as the test user and admits only that user.
package final class TestServer: @unchecked Sendable {
    /// Only changed by the test that owns the server, between its awaits.
    private var daemon: TestProcess?
    package let directory: URL
    private let reserved: ClosedPort
    private let network: DroppingNetwork?
    private let options: [String]
    /// The home directory for logins, if it overrides the user's own.
    private let home: String?

    package var port: UInt16 { self.reserved.port }

    package struct Failure: Error, CustomStringConvertible {
        package let description: String

        package init(description: String) {
            self.description = description
        }
    }

    package init(
        keyTypes: [String] = ["ed25519"],
        options: [String] = [],
        home: String? = nil,
        network: DroppingNetwork? = nil
    ) async throws {
        self.home = home
        self.directory = FileManager.default.temporaryDirectory.appending(path: "selfheal-ssh-\(UUID().uuidString)")
        self.options = options
        self.network = network
        self.reserved = try ClosedPort()
        try FileManager.default.createDirectory(
            at: self.directory,
            withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700]
        )
        for type in keyTypes {
            try await self.makeKey("host_\(type)", type: type)
        }
        try await self.makeKey("user", type: "ed25519")
        try FileManager.default.copyItem(at: self.file("user.pub"), to: self.file("authorized_keys"))
        try self.writeConfiguration(keyTypes)
        if getuid() == 0 {
            try FileManager.default.createDirectory(atPath: "/run/sshd", withIntermediateDirectories: true)
        }
        try await self.start()
    }

    deinit {
        self.stop()
        self.killCommands()
        try? FileManager.default.removeItem(at: self.directory)
    }

    package func file(_ name: String) -> URL { self.directory.appending(path: name) }

    package func makeKey(_ name: String, type: String, passphrase: String = "") async throws {
        let bits = type == "rsa" ? ["-b", "2048"] : []
        let path = self.file(name).path
        try await Self.run(
            "/usr/bin/ssh-keygen",
            ["-q", "-t", type, "-N", passphrase, "-C", "test", "-f", path] + bits
        )
    }

    package func hostKey(_ type: String = "ed25519") throws -> SSHPublicKey {
        try self.publicKey("host_\(type)")
    }

    package func publicKey(_ name: String) throws -> SSHPublicKey {
        try SSHPublicKey(line: String(contentsOf: self.file("\(name).pub"), encoding: .utf8))
    }

    /// Authorizes a key created by ``makeKey(_:type:passphrase:)``.
    package func authorize(_ name: String) throws {
        let keys = try ["user", name].map { try String(contentsOf: self.file("\($0).pub"), encoding: .utf8) }
        try keys.joined().write(to: self.file("authorized_keys"), atomically: true, encoding: .utf8)
    }

    /// Returns the server's connection settings, with the correct host key pinned.
    package func host(
        key: String = "user",
        passphrase: SSHPassphrase? = nil,
        type: String = "ed25519"
    ) throws -> SSHHost {
        SSHHost(
            name: "alpha",
            address: "127.0.0.1",
            port: self.port,
            user: NSUserName(),
            hostKeys: [try self.hostKey(type)],
            identity: .keyFile(path: self.file(key).path, passphrase: passphrase),
            connectTimeout: .seconds(20)
        )
    }

    package func start() async throws {
        func listeners() -> Int { ((try? self.log()) ?? "").components("Server listening on ") }
        let configuration = try String(contentsOf: self.file("sshd_config"), encoding: .utf8)
        // The log keeps the lines of earlier starts.
        let expected = listeners() + configuration.components("ListenAddress ")
        let sshd = ["/usr/sbin/sshd", "-D", "-f", self.file("sshd_config").path, "-E", self.file("log").path]
        let words = self.network?.command(sshd) ?? sshd
        let daemon = try TestProcess(words[0], Array(words.dropFirst()))
        self.daemon = daemon
        try await waitUntil("sshd to listen") {
            guard daemon.isRunning else { throw Failure(description: "sshd did not start: \((try? self.log()) ?? "")") }
            return listeners() >= expected
        }
    }

    /// The marker in the environment of every command on this server.
    private var mark: String { "SELFHEAL_TEST_SERVER=\(self.directory.lastPathComponent)" }

    /// Kills abandoned commands that are still running.
    private func killCommands() {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? [] {
            guard let process = pid_t(name),
                let environment = FileManager.default.contents(atPath: "/proc/\(name)/environ"),
                environment.split(separator: 0).contains(where: { $0.elementsEqual(self.mark.utf8) })
            else { continue }
            kill(process, SIGKILL)
        }
    }

    /// Stops the daemon and all its connections.
    package func stop() {
        guard let daemon = self.daemon else { return }
        // Otherwise a client that reconnects at once gets a connection that outlives the server.
        daemon.signal(SIGSTOP)
        self.killConnections()
        daemon.stop()
        self.daemon = nil
    }

    /// Kills the processes that serve connections, and leaves the daemon running.
    package func killConnections() {
        guard let daemon = self.daemon else { return }
        for process in Self.descendants(of: daemon.pid) where Self.isSSHD(process) {
            kill(process, SIGKILL)
        }
    }

    package func log() throws -> String {
        try String(contentsOf: self.file("log"), encoding: .utf8)
    }

    private func writeConfiguration(_ keyTypes: [String]) throws {
        let lines =
            ["ListenAddress 127.0.0.1", "Port \(self.port)"]
            + keyTypes.map { "HostKey \(self.file("host_\($0)").path)" }
            + [
                "AuthorizedKeysFile \(self.file("authorized_keys").path)", "PidFile none", "StrictModes no",
                "UsePAM no", "PasswordAuthentication no", "KbdInteractiveAuthentication no",
                "PermitRootLogin prohibit-password", "UseDNS no", "PrintMotd no", "PrintLastLog no",
                "LogLevel VERBOSE",
                // Otherwise Debian's bash reads ~/.bashrc for remote commands, which may print output or be slow.
                "SetEnv SHLVL=2 \(self.mark)" + (self.home.map { " HOME=\($0)" } ?? ""),
            ]
            + self.options
            + (self.options.contains { $0.hasPrefix("MaxStartups") } ? [] : ["MaxStartups 300:30:400"])
        try (lines.joined(separator: "\n") + "\n").write(
            to: self.file("sshd_config"),
            atomically: true,
            encoding: .utf8
        )
    }

    // MARK: System helpers

    /// Sends a signal to the daemon and its connection processes, to suspend or resume them.
    package func signalAll(_ signal: Int32) {
        guard let daemon = self.daemon else { return }
        for process in [daemon.pid] + Self.descendants(of: daemon.pid) {
            kill(process, signal)
        }
    }

    package static func run(_ program: String, _ arguments: [String]) async throws {
        let status = try await runProgram(program, arguments)
        guard status == 0 else {
            throw Failure(description: "\(program) ended with \(status)")
        }
    }

    private static func descendants(of process: pid_t) -> [pid_t] {
        let list = try? String(contentsOfFile: "/proc/\(process)/task/\(process)/children", encoding: .utf8)
        let children = (list ?? "").split(separator: " ").compactMap { pid_t($0) }
        return children + children.flatMap { Self.descendants(of: $0) }
    }

    private static func isSSHD(_ process: pid_t) -> Bool {
        (try? String(contentsOfFile: "/proc/\(process)/comm", encoding: .utf8))?.hasPrefix("sshd") ?? false
    }
}
