// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport

/// A real sshd on loopback, with a login user and other users that it may or may not become through sudo.
///
/// Creating users needs root, so the tests that use this are skipped for other users.
final class SudoHost: @unchecked Sendable {
    static let isPossible = getuid() == 0 && FileManager.default.isExecutableFile(atPath: "/usr/bin/sudo")

    let directory: URL
    let port: UInt16
    let login: String
    /// A user that the login user may become.
    let service: String
    /// A user that the login user may not become.
    let forbidden: String
    private var daemon: TestProcess?

    struct Failure: Error {
        let description: String
    }

    init() async throws {
        let mark = UUID().uuidString.prefix(8).lowercased()
        self.directory = URL(filePath: "/tmp/selfheal-sudo-\(mark)")
        (self.login, self.service, self.forbidden) = ("shl\(mark)", "shs\(mark)", "shf\(mark)")
        self.port = try ClosedPort.reserve()
        try FileManager.default.createDirectory(at: self.directory, withIntermediateDirectories: true)
        for user in [self.login, self.service, self.forbidden] {
            // Like real service accounts, this one has no login shell.
            let shell = user == self.login ? "/bin/sh" : "/usr/sbin/nologin"
            let home = self.directory.appending(path: user).path
            try await Self.run(["/usr/sbin/useradd", "-m", "-d", home, "-s", shell, "-p", "*", user])
        }
        let rule = "\(self.login) ALL=(\(self.service)) NOPASSWD: ALL\n"
        try rule.write(toFile: self.ruleFile, atomically: true, encoding: .utf8)
        chmod(self.ruleFile, 0o440)
        for key in ["host", "user"] {
            try await Self.run(["/usr/bin/ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.file(key)])
        }
        try FileManager.default.copyItem(atPath: self.file("user.pub"), toPath: self.file("authorized_keys"))
        try FileManager.default.createDirectory(atPath: "/run/sshd", withIntermediateDirectories: true)
        let lines = [
            "ListenAddress 127.0.0.1", "Port \(self.port)", "HostKey \(self.file("host"))",
            "AuthorizedKeysFile \(self.file("authorized_keys"))", "PidFile none", "StrictModes no", "UsePAM no",
            "PasswordAuthentication no", "MaxStartups 100",
        ]
        try (lines.joined(separator: "\n") + "\n").write(toFile: self.file("config"), atomically: true, encoding: .utf8)
        self.daemon = try TestProcess("/usr/sbin/sshd", ["-D", "-f", self.file("config"), "-E", self.file("log")])
        var log: String { (try? self.text("log")) ?? "" }
        do {
            try await self.wait { log.contains("Server listening") }
        } catch {
            throw Failure(description: "sshd did not start on port \(self.port): \(log)")
        }
    }

    deinit {
        self.daemon?.stop()
        let removal = #"for user; do /usr/bin/pkill -KILL -u "$user"; /usr/sbin/userdel -f "$user"; done"#
        try? TestProcess("/bin/sh", ["-c", removal, "sh", self.login, self.service, self.forbidden]).blockUntilExit()
        try? FileManager.default.removeItem(atPath: self.ruleFile)
        try? FileManager.default.removeItem(at: self.directory)
    }

    /// Gives the login user a password and tcsh, and lets it become ``forbidden`` with that password.
    func requirePassword(_ password: String) async throws {
        try "\(self.login):\(password)\n".write(toFile: self.file("account"), atomically: true, encoding: .utf8)
        try await Self.run(["/bin/sh", "-c", "/usr/sbin/chpasswd <\(self.file("account"))"])
        try await self.changeLogin("-s", "/usr/bin/tcsh")
        let rules = [
            "Defaults:\(self.login) timestamp_timeout=0, logfile=\(self.file("sudo.log")), loglinelen=0",
            "\(self.login) ALL=(\(self.service)) NOPASSWD: ALL", "\(self.login) ALL=(\(self.forbidden)) ALL\n",
        ]
        try rules.joined(separator: "\n").write(toFile: self.ruleFile, atomically: true, encoding: .utf8)
        chmod(self.ruleFile, 0o440)
    }

    /// Replaces the login user's rule in sudoers, and logs to `sudo.log`.
    func allowOnly(_ command: String, as user: String) throws {
        let rules = [
            "Defaults:\(self.login) logfile=\(self.file("sudo.log")), loglinelen=0",
            "\(self.login) ALL=(\(user)) NOPASSWD: \(command)\n",
        ]
        try rules.joined(separator: "\n").write(toFile: self.ruleFile, atomically: true, encoding: .utf8)
        chmod(self.ruleFile, 0o440)
    }

    func changeLogin(_ options: String...) async throws {
        try await Self.run(["/usr/sbin/usermod"] + options + [self.login])
    }

    /// Makes the login user's password expire, and restarts sshd with PAM, without which a key login ignores that.
    func expirePassword() async throws {
        try await Self.run(["/usr/bin/chage", "-d", "0", self.login])
        let configuration = try self.text("config").replacing("UsePAM no", with: "UsePAM yes")
        try configuration.write(toFile: self.file("config"), atomically: true, encoding: .utf8)
        self.daemon?.signal(SIGHUP)
        try await self.wait { ((try? self.text("log")) ?? "").ranges(of: "Server listening").count > 1 }
    }

    private var ruleFile: String { "/etc/sudoers.d/\(self.login)" }

    func file(_ name: String) -> String { self.directory.appending(path: name).path }

    func text(_ name: String) throws -> String { try String(contentsOfFile: self.file(name), encoding: .utf8) }

    /// Returns the command lines of a user's processes that contain the word.
    ///
    /// It omits the supervisor and its helpers, which have the command in their arguments and may exit just after it.
    func processes(of user: String, like word: String) -> [String] {
        guard let owner = getpwnam(user)?.pointee.pw_uid else { return [] }
        let entries = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        return entries.compactMap { name in
            var status = stat()
            guard pid_t(name) != nil, stat("/proc/\(name)", &status) == 0, status.st_uid == owner,
                let bytes = FileManager.default.contents(atPath: "/proc/\(name)/cmdline")
            else { return nil }
            let line = String(decoding: bytes, as: UTF8.self).replacing("\0", with: " ")
            return line.contains(word) && !line.contains("$SELFHEAL_SUPERVISE") ? line : nil
        }
    }

    func wait(until holds: () -> Bool) async throws {
        try await waitUntil("a change on the host", within: .seconds(90)) { holds() }
    }

    private static func run(_ words: [String]) async throws {
        let status = try await runProgram(words[0], Array(words.dropFirst()))
        guard status == 0 else { throw Failure(description: "\(words) ended with \(status)") }
    }
}
