// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// The built-in runbooks that are not about Kafka, on real servers and over a real sshd.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct EverydayRunbookTests {
    @Test(arguments: [
        ("restart_http_service", ["node=web1"]), ("certificate_expiry", []), ("rolling_restart_etcd", []),
        ("free_disk_space", ["node=web1", "directory=/var/log", "pattern=*.gz"]),
        ("redis_failover", ["primary=redis1"]), ("reboot_host", []),
    ])
    func `verify proves every property`(runbook: String, parameters: [String]) async throws {
        // With engine crashes, this search takes 20 s in a debug build.
        let bounds = runbook == "rolling_restart_etcd" ? ["--crashes=0"] : []
        let outcome = try await Selfheal.run(
            ["verify", "builtin:\(runbook)"] + bounds + parameters.map { "--param=\($0)" }
        )
        #expect(outcome.status == 0, "\(outcome)")
    }

    private static func answers(_ url: String) async throws -> Bool {
        try await runProgram("/usr/bin/curl", ["-fsk", "--noproxy", "*", "-m", "5", url]) == 0
    }

    // MARK: restart_http_service

    @Test func `a web server is restarted only if it is down`() async throws {
        let (host, port) = (try await ServiceHost(), try ClosedPort())
        defer { withExtendedLifetime(port) { host.stop() } }
        let health = try Selfheal.write("ok", "health", in: "\(host.directory)/site")
        let server = [
            "/usr/bin/busybox", "httpd", "-f", "-p", "127.0.0.1:\(port.port)", "-h", "\(host.directory)/site",
        ]
        try await host.add("web1", role: "web", port: port.port, command: server)
        try host.configure()
        let url = "http://127.0.0.1:\(port.port)/health"
        try await waitUntil("the web server") { try await Self.answers(url) }
        func run() async throws -> Selfheal.Outcome {
            try await host.start("restart_http_service", "node=web1", "settle_time=10ms").end()
        }

        let healthy = try await run()
        #expect(healthy.status == 0 && host.ledger == [], "\(healthy)")

        try await host.control("stop", "web1")
        let healed = try await run()
        #expect(healed.status == 0 && host.ledger == ["restart web1"], "\(healed)")
        #expect(try await Self.answers(url))

        try FileManager.default.removeItem(atPath: health)
        let missing = try await run()
        #expect(missing.status == 1 && host.ledger.count == 1 && host.notices.contains("404"), "\(missing)")
    }

    // MARK: free_disk_space

    @Test(.enabled(if: geteuid() == 0, "needs root, to mount"))
    func `a full file system loses only the files that the parameters name`() async throws {
        let (host, port) = (try await ServiceHost(), try ClosedPort())
        defer { host.stop() }
        try await host.add("web1", role: "web", port: port.port, command: ["/bin/sleep", "600"])
        try host.configure()
        // The receipts are on the full file system too.
        try #require(mount("tmpfs", host.home, "tmpfs", 0, "size=1m") == 0)
        defer { umount2(host.home, Int32(MNT_DETACH)) }
        let logs = "\(host.home)/my logs; $(true)"
        func file(_ name: String, in directory: String, kib: Int = 1, days: Double = 8) throws -> String {
            let path = try Selfheal.write(String(repeating: "x", count: kib << 10), name, in: directory)
            try FileManager.default.setAttributes([.modificationDate: Date.now - days * 86_400], ofItemAtPath: path)
            return path
        }
        let other = "\(logs)/mounted"
        try FileManager.default.createDirectory(atPath: other, withIntermediateDirectories: true)
        try #require(mount("tmpfs", other, "tmpfs", 0, "size=64k") == 0)
        let doomed = try [file("a.gz", in: logs, kib: 400), file("-b c.gz", in: "\(logs)/old", kib: 400)]
        var kept = try [
            file("new.gz", in: logs, days: 6), file("a.log", in: logs), file("inside", in: "\(logs)/directory.gz"),
            file("a.gz", in: "\(host.home)/data"), file("a.gz", in: other),
        ]
        for (link, target) in [("link.gz", kept[3]), ("linked", "\(host.home)/data")] {
            try FileManager.default.createSymbolicLink(atPath: "\(logs)/\(link)", withDestinationPath: target)
            kept.append("\(logs)/\(link)")
        }
        kept += try [
            file("meta.properties", in: "\(logs)/kafka"), file("0.index", in: "\(logs)/kafka/orders-0"),
            file("log.1", in: "\(logs)/zookeeper/version-2"),
        ]
        #expect(try await runProgram("/bin/cp", ["/dev/zero", "\(host.home)/ballast"]) != 0)

        let refused = [
            ("my logs", "*.gz"), ("\(logs)/none", "*.gz"), (logs, "../data/*"), (logs, "*.index"),
            ("\(logs)/kafka/orders-0", "*"), (logs, "log.*"),
        ]
        for (directory, pattern) in refused {
            let run = try host.start("free_disk_space", "node=web1", "directory=\(directory)", "pattern=\(pattern)")
            let outcome = try await run.end()
            #expect(outcome.status == 1 && "\(outcome)".contains("No file was deleted"), "\(outcome)")
        }

        let run = try host.start("free_disk_space", "node=web1", "directory=\(logs)", "pattern=*.gz")
        defer { run.signal(SIGKILL) }
        try await run.says("--digest ")
        #expect(doomed.allSatisfy(FileManager.default.fileExists))
        try await host.approve(run)
        let outcome = try await run.end()
        #expect(outcome.status == 0 && host.notices.contains("2 files"), "\(outcome)")
        #expect(doomed.filter(FileManager.default.fileExists) == [])
        #expect(kept.filter(FileManager.default.fileExists) == kept)

        let again = try await host.start("free_disk_space", "node=web1", "directory=\(logs)", "pattern=*").end()
        #expect(again.status == 0 && kept.allSatisfy(FileManager.default.fileExists), "\(again)")
    }

    // MARK: certificate_expiry

    @Test func `the days that a certificate has left decide the notification`() async throws {
        let (host, port) = (try await ServiceHost(), try ClosedPort())
        defer { withExtendedLifetime(port) { host.stop() } }
        let (key, certificate) = ("\(host.directory)/tls.key", "\(host.directory)/tls.pem")
        let request = [
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "20",
            "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate,
        ]
        try #require(try await runProgram("/usr/bin/openssl", request) == 0)
        let options = ["-accept", "127.0.0.1:\(port.port)", "-key", key, "-cert", certificate, "-www"]
        let server = ["/usr/bin/openssl", "s_server"] + options
        try await host.add("web1", role: "tls", port: port.port, portName: "tls", command: server)
        try await waitUntil("the TLS server") { try await Self.answers("https://127.0.0.1:\(port.port)/") }
        func notice(_ settings: String, isTrusted: Bool = true) async throws -> String {
            let endpoints = "endpoints: [{ url: 'https://127.0.0.1:\(port.port)', ca_file: \(certificate) }]"
            try host.configure("settings: { \(settings) }\n\(isTrusted ? endpoints : "")")
            let before = host.notices.count
            let outcome = try await host.start("certificate_expiry").end()
            let notice = String(host.notices.dropFirst(before))
            #expect(outcome.status == (notice.isEmpty ? 0 : 1), "\(outcome)")
            return notice
        }

        #expect(try await notice("certificate_warning_days: 10") == "")
        let warning = try await notice("")
        #expect(warning.contains("warning") && warning.contains(/web1 \((19|20) days left\)/), "\(warning)")
        let urgent = try await notice("certificate_critical_days: 25")
        #expect(urgent.contains("critical") && urgent.contains("web1"), "\(urgent)")
        let untrusted = try await notice("certificate_warning_days: 10", isTrusted: false)
        #expect(untrusted.contains("Not trusted or not checked: web1 ("), "\(untrusted)")
    }

    // MARK: rolling_restart_etcd

    @Test func `etcd is restarted with its leader last, and not while a member is down`() async throws {
        let (host, members) = (try await ServiceHost(), try EtcdServer.cluster(of: 3))
        defer { withExtendedLifetime(members) { host.stop() } }
        for member in members {
            // On a busy machine, the default of 1 s could change the leader during the test.
            let command = member.command + ["--election-timeout", "4000"]
            try await host.add(member.name, role: "etcd", port: member.port, command: command)
        }
        let monitor = "{ http: { port: main, path: /health }, timeout: 9s }"
        try host.configure("roles: { etcd: { service: etcd, quorum: true, monitor: \(monitor) } }")
        for member in members {
            try await member.waitUntilHealthy()
        }
        // In inventory order, the first member would be restarted first.
        let status = ["--endpoints", members[0].url, "endpoint", "status", "--write-out", "fields"]
        let fields = try await Running(status, program: "/usr/bin/etcdctl").end().output
        let id = try #require(fields.firstMatch(of: /"MemberID" : (\d+)/).flatMap { UInt64($0.1) })
        let all = members.map(\.url).joined(separator: ",")
        try #require(
            try await runProgram("/usr/bin/etcdctl", ["--endpoints", all, "move-leader", String(id, radix: 16)]) == 0
        )

        let rolled = try await host.start("rolling_restart_etcd", "between=10ms").end()
        #expect(rolled.status == 0, "\(rolled)")
        #expect(host.ledger == ["restart etcd2", "restart etcd3", "restart etcd1"], "\(rolled)")
        try await members[0].control("put", "key", "value")

        try await host.control("stop", "etcd3")
        let refused = try await host.start("rolling_restart_etcd").end()
        #expect(refused.status == 1 && host.ledger.count == 3, "\(refused)")
        #expect(host.notices.contains("No etcd member was restarted"), "\(refused)")
    }
}
