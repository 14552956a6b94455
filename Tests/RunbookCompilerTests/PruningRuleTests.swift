// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct PruningRuleTests {
    private static func codes(_ path: String, effect: String = "changes", role: String = "web") -> [UInt16] {
        let text = """
            runbook: job
            targets: { hosts: { role: \(role) } }
            steps:
              - run: { targets: hosts, command: [find, \(path), -type, f, -mtime, "+2", -delete], effect: \(effect) }
            """
        return CheckedRunbook(path: "job.yaml", text: text).diagnostics.map(\.code.number)
    }

    @Test(arguments: ["/srv/data/log", "/srv/data/tmp/", "/data/app/cache"])
    func `deleting old logs on a data volume is a change`(path: String) {
        #expect(Self.codes(path) == [])
        #expect(Self.codes(path, effect: "reads") == [402])
        #expect(Self.codes(path, role: "kafka_broker").contains(402))
    }

    @Test(arguments: ["/srv/data", "/srv/data/log/..", "/data/kafka/logs", "/data/zookeeper/log", "/var/lib/app/log"])
    func `deleting old files of a service is still a wipe`(path: String) {
        #expect(Self.codes(path) == [402])
    }
}
