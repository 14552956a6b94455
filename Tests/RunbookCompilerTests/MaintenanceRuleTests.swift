// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct MaintenanceRuleTests {
    private static func codes(_ step: String) -> [UInt16] {
        CheckedRunbook(path: "it.yaml", text: "runbook: it\ntargets: { web: { role: web } }\nsteps: [{ \(step) }]\n")
            .diagnostics.map(\.code.number)
    }

    @Test(arguments: 0...2)
    func `a command on the whole list is reported only while one node is drained`(position: Int) {
        var steps = ["drains", "returns"].map {
            "{ run: { targets: node, command: [lb], effect: changes, \($0): node } }"
        }
        steps.insert("{ run: { targets: web, command: [upgrade], effect: changes } }", at: position)
        let codes = Self.codes("for_each: { as: node, in: web }, steps: [\(steps.joined(separator: ", "))]")
        #expect(codes == (position == 1 ? [466] : []))
    }

    @Test(arguments: [
        ("ceph, osd, set, noout", "ceph, osd, unset, noout"), ("patronictl, pause", "patronictl, resume"),
        ("mongosh, --eval, sh.stopBalancer()", "mongosh, --eval, sh.startBalancer()"),
        ("nodetool, disableautocompaction", "nodetool, enableautocompaction"),
    ])
    func `a maintenance flag needs a cleanup`(set: String, unset: String) {
        let step = "run: { targets: web, command: [\(set)], effect: changes }"
        #expect(Self.codes(step) == [428])
        #expect(Self.codes("\(step), cleanup: { run: { command: [\(unset)], effect: changes } }") == [])
    }
}
