// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs `reboot_host` over a real sshd.
///
/// The reboot is imitated: the test changes a file that stands for the boot id.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct RebootTests {
    @Test func `the run succeeds only after the boot id has changed and the host is ready`() async throws {
        let (host, port) = (try await ServiceHost(), try ClosedPort())
        defer { withExtendedLifetime(port) { host.stop() } }
        try await host.add("web1", role: "web", port: port.port, command: ["/bin/sleep", "600"])
        _ = try Selfheal.write("first", "boot", in: host.directory)
        let settings = [
            "reboot": "echo reboot >>ledger",
            "boot_id": "cat boot && echo >>readings", "ready": "echo ready after $(cat boot) >>ledger",
        ].map { "\($0)_command: 'cd \(host.directory) && \($1)'" }
        try host.configure("settings: { \(settings.joined(separator: ", ")) }")
        let run = try host.start("reboot_host", "node=web1")
        defer { run.signal(SIGKILL) }

        try await waitUntil("a reading after the reboot command") { host.text(of: "readings").count >= 2 }
        #expect(host.ledger == ["reboot"])
        _ = try Selfheal.write("second", "boot", in: host.directory)
        let outcome = try await run.end()
        #expect(outcome.status == 0 && host.notices.contains("web1 was rebooted"), "\(outcome)")
        #expect(host.ledger == ["reboot", "ready after second"])
    }
}
