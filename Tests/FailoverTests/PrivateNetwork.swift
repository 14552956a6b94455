// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport

/// A network namespace with only a loopback interface, on which one server listens on port 9092 of every address.
final class PrivateNetwork {
    private let server: TestProcess
    private var option: String { "--net=/proc/\(self.server.pid)/ns/net" }

    /// The option that makes an sshd run every command in this namespace.
    var sshdOption: String { #"ForceCommand /usr/bin/nsenter \#(self.option) /bin/sh -c "$SSH_ORIGINAL_COMMAND""# }

    init() async throws {
        let start =
            "PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && exec busybox httpd -f -p 9092 -h /proc/self/fdinfo"
        self.server = try TestProcess("/usr/bin/unshare", ["--net", "/bin/sh", "-c", start])
        // Until the server has its own namespace, 'nsenter' would enter that of the machine.
        try await waitUntil("the server listens") {
            let name = try String(contentsOfFile: "/proc/\(self.server.pid)/comm", encoding: .utf8)
            guard name == "busybox\n" else { return false }
            return try await self.connects(to: "127.0.0.1")
        }
    }

    deinit {
        self.server.stop()
    }

    /// Whether the server answers a client with the given source address.
    func connects(to address: String, from source: String = "127.0.0.1") async throws -> Bool {
        let curl = ["/usr/bin/curl", "-sg", "--noproxy", "*", "-m", "60", "--interface", source]
        return try await runProgram("/usr/bin/nsenter", [self.option] + curl + ["http://\(address):9092/"]) == 0
    }

    func nft(_ words: String...) async throws {
        try await TestServer.run("/usr/bin/nsenter", [self.option, "/usr/sbin/nft"] + words)
    }
}

extension TestServer {
    /// The `ssh` section of a configuration whose nodes all log in to this server.
    func configuration() throws -> String {
        let key = try String(contentsOf: self.file("host_ed25519.pub"), encoding: .utf8)
        try "[127.0.0.1]:\(self.port) \(key)".write(to: self.file("known_hosts"), atomically: true, encoding: .utf8)
        let files = "identity_file: \(self.file("user").path), known_hosts: \(self.file("known_hosts").path)"
        return "ssh: { user: \(NSUserName()), port: \(self.port), \(files) }"
    }

    /// Starts a server whose commands keep their receipts in its own directory.
    static func withOwnHome(_ home: Project, options: [String] = []) async throws -> TestServer {
        try FileManager.default.createDirectory(atPath: home.directory, withIntermediateDirectories: true)
        return try await TestServer(options: options, home: home.directory)
    }
}
