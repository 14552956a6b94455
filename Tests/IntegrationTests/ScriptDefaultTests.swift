// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tests the shell options and the search path of scripts, with real shells.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct ScriptDefaultTests {
    private static func project(_ keys: String) throws -> Project {
        try Project([
            "selfheal.yaml":
                "cluster: { name: demo, nodes: [{ name: web1, host: 127.0.0.1 }] }\nstore: { folder: store }",
            "job.yaml": "runbook: job\nsteps: [{ run: { local: true, effect: changes, \(keys) } }]",
        ])
    }

    @Test(arguments: [
        ("cp /no/such /no/other; echo went $((1 + 1))", false), ("echo went $((1 + 1)) $NO_SUCH", false),
        ("set +e; cp /no/such /no/other; echo went $((1 + 1))", true), ("set +u; echo went $((1 + 1)) $NO_SUCH", true),
    ])
    func `an inline script stops at an error or an unset variable`(script: String, goesOn: Bool) async throws {
        let run = try await Self.project("script: '\(script)'").run("run", "job.yaml")
        #expect(run.status == (goesOn ? 0 : 1) && "\(run)".contains("went 2") == goesOn, "\(run)")
    }

    @Test(arguments: ["/first:$PATH:/last", "/first:${PATH}:/last"])
    func `the variable PATH can extend the host's`(path: String) async throws {
        let script = "case $PATH in /first:*/bin*:/last) env | grep -c ^H_PATH || exit 0;; esac; exit 1"
        let run = try await Self.project("script: '\(script)', env: { PATH: '\(path)' }").run("run", "job.yaml")
        #expect(run.status == 0, "\(run)")
    }
}
