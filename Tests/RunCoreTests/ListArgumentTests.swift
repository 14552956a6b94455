// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests `${{ ...list }}` in commands and probes.
@Suite struct ListArgumentTests {
    private static let head = "parameters: { files: { type: list } }\ndefine:\n  both: parameters.files + ['z']"

    private func started(_ value: String, files: [String] = ["a b", "", "*"]) throws -> Transcript {
        let step = "  - run: { targets: ensemble, command: [purge, \"${{ \(value) }}\", last], effect: changes }"
        let waiver = " # selfheal: allow RB0480 because one row passes a list as a text"
        var run = try Transcript(runbook(step + waiver, head: Self.head), parameters: ["files": .strings(files)])
        try run.start()
        return run
    }

    @Test(arguments: [
        ("...parameters.files", ["a b", "", "*"]), ("...both", ["a b", "", "*", "z"]), ("...[]", []),
        ("...ensemble.filter(n, n.name != target.name)", ["zk2", "zk3"]), ("...fromJSON('[1, true]')", ["1", "true"]),
        ("parameters.files", ["[a b, , *]"]),
    ])
    func `a run and its preview have the same arguments`(value: String, arguments: [String]) throws {
        let run = try self.started(value)
        #expect(run.acts.map(\.command) == [.arguments(["purge"] + arguments + ["last"])])
        #expect(PlanPreview(of: run.binding).steps[0].commands.first?.command == run.acts.first?.command)
    }

    @Test(arguments: ["fromJSON('1')", "fromJSON('[[1]]')", "fromJSON('[null]')", "fromJSON('[')", "['<secret>']"])
    func `any other value refuses the command`(value: String) throws {
        let run = try self.started("...\(value)")
        #expect(run.acts.isEmpty)
        #expect(run.finish?.reason.contains("a value in the command could not be determined: ") == true)
    }

    @Test func `a caller's element cannot refer to a configured secret`() throws {
        let reference = "<secret:settings.token>"
        let sent = try self.started("...parameters.files", files: [reference]).acts.map(\.command)
        #expect(try sent == self.started("parameters.files[0]", files: [reference]).acts.map(\.command))
        #expect(sent != [.arguments(["purge", reference, "last"])])
    }

    @Test func `an ssh probe gets separate arguments`() throws {
        let step = "  - probe: { targets: ensemble, ssh: { command: [ls, '${{ ...both }}'] } }"
        var run = try Transcript(runbook(step, head: Self.head), parameters: ["files": .strings(["a b"])])
        try run.start()
        let questions = run.open.compactMap { if case .probe(_, let order) = $0 { order.question } else { nil } }
        #expect(questions == [.ssh(["ls", "a b", "z"])])
    }
}
