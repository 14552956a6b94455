// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct RollingRollbackTests {
    /// Returns a deployment of the files `NAME.new`, in the form of `examples/team`.
    private static func runbook(on host: ServiceHost) -> String {
        func balance(_ state: String, _ key: String) -> String {
            """
            run: { targets: balancer, effect: changes, \(key): server, env: { SERVER: "${{ server.name }}" }, \
            script: 'echo "set server web/$SERVER state \(state)" | socat - UNIX-CONNECT:\(host.directory)/admin' }
            """
        }
        let (drain, undrain) = (balance("drain", "drains"), balance("ready", "returns"))
        let restart = """
            run: { targets: server, service: web, do: restart }, \
            verify: { http: { port: main, path: / }, expect: result.status == 200, every: 1s }
            """
        let file = "\(host.directory)/${{ server.name }}"
        return """
            runbook: deploy
            targets: { web: { role: web }, balancer: { role: balancer } }
            report_to: [oncall]
            on_failure: undo
            steps:
              - for_each: { as: server, in: web }
                steps:
                  - { id: release, run: { local: true, command: [cat, "\(file).new"], effect: reads } }
                  - { id: drain, \(drain), undo: { \(undrain), require: server.serving } }
                  - file: { targets: server, path: "\(file).conf", content: "${{ steps.release.results[0].stdout }}" }
                  - { id: restart, \(restart), undo: { \(restart) } }
                  - { id: undrain, \(undrain), undo: { \(drain) } }
            """
    }

    @Test func `a release that fails on the second server is rolled back, and no request fails`() async throws {
        let (host, reserved) = (try await ServiceHost(), try (0..<4).map { _ in try ClosedPort() })
        defer { withExtendedLifetime(reserved) { host.stop() } }
        let ports = reserved.map(\.port)
        try await BalancedSite.startSite(on: host, ports: ports)
        for name in BalancedSite.servers {
            let text = host.text(of: "\(name).conf")
                .replacing("return 200 \(name)", with: name == "web2" ? "retrun 200 new" : "return 200 new")
            _ = try Selfheal.write(text, "\(name).new", in: host.directory)
        }
        // A client sends requests at each restart, while the old process is gone.
        let client = """
            for n in 1 2 3 4; do curl -fs --noproxy '*' -m 9 127.0.0.1:\(ports[3]) || printf error; echo; done \
            | sort -u | xargs >>seen
            """
        let manager = host.text(of: "service").replacing("rm -f ", with: "\(client); rm -f ")
        _ = try Selfheal.write(manager, "service", in: host.directory)

        let file = try Selfheal.write(Self.runbook(on: host), "deploy.yaml", in: host.directory)
        let run = try await host.project.run("run", file)
        try #require(run.status == 1, "\(run)")
        #expect(host.ledger == ["restart web1", "restart web2", "restart web2", "restart web1"], "\(run)")
        #expect(host.text(of: "seen") == "web2 web3\nnew web3\nnew web3\nweb2 web3\n")
        #expect(try await BalancedSite.answers(at: ports[3]) == BalancedSite.servers)
        #expect(host.notices.contains("Undone: web1; web2 (failed at 'restart'). Not tried: web3."), "\(host.notices)")
        #expect(!host.notices.contains("Left behind"))
    }
}
