// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

/// Tests the `service` probe on a process whose manager saw no stop request, through a real sshd.
@Suite(.serialized) struct KilledShutdownTests {
    private static let start = "INFO Registered signal handlers for TERM, INT, HUP\n"
    private static let signal = "INFO Terminating process due to signal SIGTERM (LoggingSignalHandler)\n"
    private static let shutdown = "INFO [BrokerServer id=2] Transition from STARTED to SHUTTING_DOWN\n"

    private static let rows: [(log: String, status: Int, state: ServiceState)] = [
        (start + signal + shutdown, 137, .stopped),
        (start + signal + String(repeating: shutdown, count: 5_000), 137, .stopped),
        (start + "ERROR Encountered fatal fault\n" + shutdown, 137, .crashed),
        (signal + start, 137, .crashed), (signal + "Started kafka.service - Kafka.\n", 137, .crashed),
        (signal + "ERROR Exiting Kafka due to fatal exception\n", 1, .crashed), ("", 137, .crashed),
    ]

    /// Stands in for the service managers, and answers from the files `status` and `log`.
    private static let manager = #"""
        #!/bin/sh
        case $1 in
        show) printf 'ActiveState=failed\nResult=exit-code\nExecMainStatus=%s\n' "$(cat status)" ;;
        container) printf '[{"Status":"exited","ExitCode":%s,"FinishedAt":"2026-01-15T09:00:00Z"}]\n' "$(cat status)" ;;
        events) echo die ;;
        *) tail -n "${2#*=}" log ;;
        esac
        """#

    @Test(arguments: [
        (ServiceDriver.systemd(unit: "kafka"), [String]?.none), (.container(engine: .docker, name: "kafka"), nil),
        (.systemd(unit: "kafka"), ["cat", "log"]),
    ])
    func `a kill is a stop only if that process was asked to stop`(driver: ServiceDriver, logs: [String]?) async throws
    {
        try await ProbeFixture.inDirectory { home in
            for name in ["systemctl", "journalctl", "docker"] {
                try Self.manager.write(toFile: "\(home)/\(name)", atomically: true, encoding: .utf8)
                chmod("\(home)/\(name)", 0o755)
            }
            let login = #"ForceCommand cd \#(home); PATH=\#(home):$PATH sh -c "$SSH_ORIGINAL_COMMAND""#
            let server = try await TestServer(options: [login], home: home)
            defer { withExtendedLifetime(server) {} }
            var node = ProbeFixture.node()
            node.services = [Service(name: "kafka", driver: driver)]
            node.services[0].commands[Service.logsKey] = logs
            node.ssh = SSHAccess(
                address: "127.0.0.1",
                port: Int(server.port),
                user: NSUserName(),
                hostKeys: [try server.hostKey().description],
                identityFile: server.file("user").path
            )
            let call = ProbeCall<String>(.service, ["name": "kafka"])
            for row in Self.rows {
                try row.log.write(toFile: "\(home)/log", atomically: true, encoding: .utf8)
                try "\(row.status)".write(toFile: "\(home)/status", atomically: true, encoding: .utf8)
                let facts = try await ProbeFixture.healthCheck(.generic(call), at: node)
                #expect(facts["state"] == .string(row.state.rawValue), "\(facts)")
            }
        }
    }
}
