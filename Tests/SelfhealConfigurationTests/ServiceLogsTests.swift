// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import SelfhealConfiguration
import Testing

@Suite struct ServiceLogsTests {
    @Test(
        arguments: [
            ("systemctl", "journalctl --unit=s --lines=200 --output=cat --no-pager"),
            ("{ systemctl: u, status: [pgrep, u] }", "journalctl --unit=u --lines=200 --output=cat --no-pager"),
            ("{ systemctl: u, logs: [tail, u.log] }", "tail u.log"), ("{ status: [pgrep, u] }", nil),
            ("{ podman: c }", "podman logs --tail=200 c"),
        ] as [(String, String?)]
    )
    func `the logs command is the configured one, or journalctl for a unit`(service: String, command: String?) throws {
        let inventory = try #require(Loaded.withCluster("services: { s: \(service) }").configuration).inventory
        #expect(inventory.logsCommand(of: "s", on: inventory.nodes[0])?.joined(separator: " ") == command)
    }

    @Test(arguments: ["{ systemctl: u, docker: c }", "{ podman: --all }", "{ systemctl: u, sudo: root }"])
    func `an ambiguous or invalid driver is refused`(service: String) {
        #expect(Loaded.withCluster("services: { s: \(service) }").configuration == nil)
    }
}
