// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// Debian's PostgreSQL on a loopback port, with its data in a temporary directory.
///
/// The superuser is `postgres`. Its replication connections need no password, and all other connections do.
package final class PostgresServer {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private let reserved: ClosedPort
    private let directory = "/tmp/selfheal-postgres-\(UUID().uuidString.prefix(8))"
    private let password: String
    private var process: TestProcess?
    private var pooler: (process: TestProcess, port: ClosedPort)?

    package var port: UInt16 { self.reserved.port }
    private var data: String { "\(self.directory)/data" }

    /// Creates a new database, or a replica of a running server.
    package init(password: String, replicaOf primary: PostgresServer? = nil) async throws {
        self.reserved = try ClosedPort()
        self.password = password
        try FileManager.default.createDirectory(atPath: self.directory, withIntermediateDirectories: false)
        chmod(self.directory, 0o777)
        if let primary {
            let source = "host=127.0.0.1 port=\(primary.port) user=postgres"
            try await self.run("pg_basebackup", ["-d", source, "-D", self.data, "-R", "-c", "fast", "-N"])
            return
        }
        try password.write(toFile: "\(self.directory)/password", atomically: false, encoding: .utf8)
        chmod("\(self.directory)/password", 0o644)
        let options = ["-U", "postgres", "-A", "scram-sha-256", "--pwfile", "\(self.directory)/password"]
        try await self.run(
            "initdb",
            ["-D", self.data, "-N", "--no-locale", "-E", "UTF8", "--wal-segsize", "1"] + options
        )
        try "host replication postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
            .write(toFile: "\(self.data)/pg_hba.conf", atomically: false, encoding: .utf8)
    }

    deinit {
        self.stop()
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    /// Starts the server with these settings, and waits until it accepts connections unless `waits` is false.
    package func start(_ settings: [String] = [], waits: Bool = true) async throws {
        let options = ["-D", self.data, "-h", "127.0.0.1", "-p", "\(self.port)", "-k", "", "-F"]
        let words = try Self.command("postgres", options + (["shared_buffers=8MB"] + settings).flatMap { ["-c", $0] })
        self.process = try TestProcess(words[0], Array(words.dropFirst()))
        guard waits else { return }
        try await waitUntil("PostgreSQL to start") {
            (try? await self.run("pg_isready", ["-h", "127.0.0.1", "-p", "\(self.port)"])) != nil
        }
    }

    /// Creates a certificate for 127.0.0.1 that the server uses with `ssl=on`, and returns its path.
    package func createCertificate() async throws -> String {
        let (key, certificate) = ("\(self.data)/server.key", "\(self.data)/server.crt")
        // SCRAM's channel binding needs a signature with a hash function, which Ed25519 does not name.
        let words =
            Self.unprivileged + [
                "/usr/bin/openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                "-subj", "/CN=127.0.0.1",
            ]
        guard try await runProgram(words[0], words.dropFirst() + ["-keyout", key, "-out", certificate]) == 0 else {
            throw Failure(description: "openssl could not create a certificate")
        }
        return certificate
    }

    /// Starts PgBouncer in transaction mode, which also discards the session's state after every transaction.
    package func startPooler() async throws -> UInt16 {
        let reserved = try ClosedPort()
        let settings = """
            [databases]
            * = host=127.0.0.1 port=\(self.port)
            [pgbouncer]
            listen_addr = 127.0.0.1
            listen_port = \(reserved.port)
            unix_socket_dir =
            auth_type = scram-sha-256
            auth_file = \(self.directory)/users
            pool_mode = transaction
            default_pool_size = 3
            server_reset_query_always = 1

            """
        for (name, text) in ["pooler.ini": settings, "users": "\"postgres\" \"\(self.password)\"\n"] {
            try text.write(toFile: "\(self.directory)/\(name)", atomically: false, encoding: .utf8)
            chmod("\(self.directory)/\(name)", 0o644)
        }
        let words = Self.unprivileged + ["/usr/sbin/pgbouncer", "\(self.directory)/pooler.ini"]
        self.pooler = (try TestProcess(words[0], Array(words.dropFirst())), reserved)
        try await waitUntil("PgBouncer accepts connections") {
            (try? await self.run("pg_isready", ["-h", "127.0.0.1", "-p", "\(reserved.port)", "-U", "postgres"])) != nil
        }
        return reserved.port
    }

    /// Ends the server and its child processes at once, without a checkpoint.
    package func stop() {
        self.pooler.take()?.process.stop()
        self.process.take()?.stop(with: SIGQUIT)
    }

    /// Runs SQL as the superuser.
    package func execute(_ statement: String) async throws {
        let quoted = self.password.replacing("\\", with: "\\\\").replacing("'", with: "\\'")
        let server = "host=127.0.0.1 port=\(self.port) user=postgres password='\(quoted)'"
        try await self.run("psql", ["-X", "-w", "-d", server, "-c", statement])
    }

    private func run(_ program: String, _ arguments: [String]) async throws {
        let words = try Self.command(program, arguments)
        let status = try await runProgram(words[0], Array(words.dropFirst()))
        guard status == 0 else {
            throw Failure(description: "\(program) ended with status \(status)")
        }
    }

    /// PostgreSQL refuses to run as root, so root runs its programs as `nobody`.
    private static var unprivileged: [String] {
        geteuid() == 0 ? ["/usr/bin/setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] : []
    }

    private static func command(_ program: String, _ arguments: [String]) throws -> [String] {
        let versions = (try? FileManager.default.contentsOfDirectory(atPath: "/usr/lib/postgresql")) ?? []
        guard let version = versions.compactMap(Int.init).max() else {
            throw Failure(description: "PostgreSQL is not installed; run 'scripts/packages test'")
        }
        return self.unprivileged + ["/usr/lib/postgresql/\(version)/bin/\(program)"] + arguments
    }
}
