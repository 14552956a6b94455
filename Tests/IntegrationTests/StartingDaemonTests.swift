// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tests commands that find the store locked by a daemon which has no control socket yet.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct StartingDaemonTests {
    private static let files = [
        "selfheal.yaml": """
        cluster: { nodes: [{ name: web1, host: 127.0.0.1, roles: [web] }] }
        watch: { manual: [greet.yaml] }
        """,
        "greet.yaml": """
        runbook: greet
        steps: [{ id: say, run: { local: true, command: [echo, hello], effect: reads } }]
        """,
    ]

    @Test(arguments: [["run", "greet.yaml"], ["freeze", "--reason", "test"]], [false, true])
    func `a command waits until the daemon is ready or has exited`(words: [String], exits: Bool) async throws {
        let project = try Project(Self.files)
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.says("watched runbooks")
        let socket = "\(project.directory)/.selfheal/control.sock"
        try #require(rename(socket, "\(socket).hidden") == 0)

        let command = try Running(project.arguments(words))
        try await command.says("the daemon is not ready yet")
        if exits {
            daemon.signal(SIGKILL)
        } else {
            try #require(rename("\(socket).hidden", socket) == 0)
        }
        let outcome = try await command.end()
        #expect(outcome.status == 0, "\(outcome)")
    }
}
