// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import RunVocabulary
import Testing

@Suite struct DoctorReportTests {
    private func store(_ state: StoreFacts.State, engine: Int32? = nil, free: Int64? = 1 << 40) -> StoreFinding {
        StoreFinding(StoreFacts(directory: "/var/lib/selfheal", state: state, engine: engine, freeBytes: free))
    }

    @Test func `a missing store is a problem only if it cannot be created`() {
        #expect(self.store(.missing(nearest: "/var/lib", isWritable: true)).findings.map(\.grade) == [.note])
        let locked = self.store(.missing(nearest: "/var/lib", isWritable: false))
        #expect(locked.findings.map(\.grade) == [.wrong])
        #expect(locked.findings[0].detail.contains("/var/lib is not a writable directory"))
    }

    @Test func `an interrupted run is a problem, and an active run is not`() {
        let state = StoreFacts.State.there(schema: 1, runs: 4, unfinished: 1)
        #expect(self.store(state).findings.map(\.grade) == [.wrong])
        let driven = self.store(state, engine: 4_711)
        #expect(driven.findings.isEmpty)
        #expect(driven.summary == "schema 1, 4 runs, 1 unfinished, engine: process 4711, 1024 GiB free")
    }

    @Test func `a finished run's command in doubt is a problem until settled, and a freeze is noted`() {
        let doubtful = self.store(.there(schema: 1, runs: 4, unfinished: 0, inDoubt: 2))
        #expect(doubtful.findings.map(\.grade) == [.wrong])
        #expect(doubtful.findings.first?.detail == "2 runs have ended with a command in doubt")
        #expect(doubtful.summary.hasPrefix("schema 1, 4 runs, 2 in doubt, "))
        var facts = self.store(.there(schema: 1, runs: 4, unfinished: 0)).facts
        facts.freeze = "frozen by ada since noon: change 1234"
        #expect(StoreFinding(facts).findings.map(\.grade) == [.note])
    }

    @Test func `a refused store is reported with the reason and the fix`() {
        let finding = self.store(
            .refused("/var/lib/selfheal is writable by other users; run: chmod 700 '/var/lib/selfheal'")
        )
        #expect(finding.findings[0].detail == "/var/lib/selfheal is writable by other users")
        #expect(finding.findings[0].remedy == "run: chmod 700 '/var/lib/selfheal'")
    }

    @Test func `a disk that is nearly full is a problem`() {
        let state = StoreFacts.State.there(schema: 1, runs: 0, unfinished: 0)
        #expect(self.store(state, free: 1 << 20).findings.map(\.grade) == [.wrong])
        #expect(self.store(state, free: nil).findings.map(\.grade) == [.unknown])
    }

    @Test func `a channel's missing variable is reported by name`() {
        let channel = ChannelFacts(name: "pager", kind: "webhook", missing: ["PAGER_URL"])
        #expect(channel.finding.grade == .wrong && channel.finding.detail.contains("'PAGER_URL'"))
        #expect(ChannelFacts(name: "pager", kind: "webhook").finding.grade == .unknown)
        let refused = Finding("pager", .wrong, "refused the connection")
        #expect(
            DoctorReport(libraries: [], channels: [.init(name: "pager", kind: "slack", check: refused)]).problems == [
                refused
            ]
        )
    }

    @Test func `only failed checks count as problems`() {
        let examination = DoctorReport(
            libraries: [],
            hosts: [HostFinding(HostFacts(node: "zk1", visit: .noAccess))],
            store: self.store(.missing(nearest: "/var/lib", isWritable: true)),
            channels: [ChannelFacts(name: "pager", kind: "webhook", missing: ["PAGER_URL"])]
        )
        #expect(examination.findings.count == 3)
        #expect(examination.problems.map(\.subject) == ["pager"])
        let json = examination.json(version: "1")
        #expect(json["problems"]?.intValue == 1)
        #expect(json["channels"]?[0]?["missing_variables"]?[0]?.stringValue == "PAGER_URL")
        #expect(json["hosts"]?[0]?["checks"]?["tcp"]?.isNull == true)
    }
}
