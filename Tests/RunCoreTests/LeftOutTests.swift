// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests runs that leave nodes out.
@Suite struct LeftOutTests {
    private static let stop = "  - { id: stop, run: { targets: web, service: web, do: stop } }\n"
    private static let start = "  - { id: start, run: { targets: web, service: web, do: start } }\n"
    private static let promote = "  - { id: promote, run: { local: true, command: [promote], effect: changes } }\n"

    private static func run(_ steps: String) throws -> (sent: [String], run: Transcript) {
        var run = try Transcript.onFleet(steps) { $0.leftOut = ["web2"] }
        try run.start()
        return (try run.work(), run)
    }

    private static func loop(_ verbs: String...) -> String {
        "  - for_each: { as: n, in: web }\n    steps:\n"
            + verbs.map { "      - { run: { targets: n, service: web, do: \($0) } }\n" }.joined()
    }

    @Test(arguments: [Self.stop + Self.start, Self.loop("stop", "start") + Self.promote])
    func `commands and iterations pass over the node, and the ending names it`(steps: String) throws {
        let (sent, run) = try Self.run(steps)
        #expect(sent.count { $0.hasPrefix("st") } == 4 && !sent.contains { $0.contains("web2") })
        #expect(run.finish?.outcome == .succeeded && run.finish?.reason == "left out: web2")
    }

    @Test(arguments: [Self.stop + Self.promote + Self.start, Self.loop("stop") + Self.promote])
    func `a stop on which a later step relies is refused as a whole`(steps: String) throws {
        let (sent, run) = try Self.run(steps)
        #expect(sent == [] && run.finish?.outcome == .failed)
        #expect(run.finish?.reason.contains("web2 cannot be left out, because 'promote' relies on this stop") == true)
    }

    @Test func `a wait does not probe the node`() throws {
        var run = try Transcript.onFleet(
            "  - { wait: { targets: web, tcp: { port: 80 }, until: result.open }, timeout: 1m }"
        ) {
            $0.leftOut = ["web2"]
        }
        #expect(try run.start() == ["probe tcp 80 on web1 web3"])
    }
}
