// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunReports
import RunTestSupport
import RunVocabulary
import Testing

@testable import SelfhealEngine

/// A dry run objects to a write that the step's user could not make.
@Suite struct WriteConditionsTests {
    /// The step's further keys, the host's answer, and a part of the objection.
    private static let cases: [(String, String, String?)] = [
        ("", "", nil), ("", "file 7 8", nil), ("", "file 7 0", "cannot keep the group"),
        ("", "file 0 7", "cannot keep the owner"), ("", "user 0;file 5 5", nil),
        ("", "file 7 9;inherited 9", "cannot keep the group"), ("", "file 7 7;unreadable", "cannot read"),
        (", group: own", "file 7 0;group 7", "cannot keep the group"), (", group: own", "group 8", nil),
        (", group: adm", "group 4", "to the group 'adm'"), (", group: adm", "group 4;inherited 4", nil),
        (", group: adm", "user 0;group", "the group 'adm' does not exist"), (", owner: me", "owner 7", nil),
        (", owner: app1", "owner 9", "to the user 'app1'"), (", owner: app1", "user 0;owner", "'app1' does not exist"),
        ("", "link", "symbolic link"), ("", "special", "not a regular file"), ("", "file 7 7;mount", "mount point"),
        ("", "user 0;file 0 0;immutable", "immutable"), ("", "noCopies", "in '~/.selfheal/files'"),
        ("", "freeKibibytes 0", "is full"), ("", "freeKibibytes 4", nil), ("", "closed", "cannot write in"),
    ]

    private func finding(
        _ keys: String = "",
        _ answer: String,
        isChanged: Bool? = true,
        after words: Set<String> = []
    ) async throws -> StartConditions.Finding? {
        let text = "runbook: it\nsteps: [{ file: { local: true, path: /opt/a.conf, content: a\(keys) } }]\n"
        let binding = try PlanFixture.binding(text, nodes: 1)
        let empty = DryRunReport(of: binding, width: 120, showsExpressions: false)
        var driver = DryRunDriver(binding, report: empty, probes: FakeHosts(), clock: JumpingClock()) { _ in }
        let act = try #require(await driver.run().entries.compactMap(\.action).first)
        let needs = try #require(WriteConditions(of: act, as: "me", isChanged: isChanged, isOpen: false, words: words))
        return needs.obstacle(in: WriteFacts(in: "user 7;groups 7 8;\(answer)".replacing(";", with: "\n")))
    }

    @Test(arguments: Self.cases)
    func `what would fail the write is an objection`(keys: String, answer: String, expected: String?) async throws {
        let found = try await self.finding(keys, answer)
        #expect(found?.doubt == nil)
        #expect(expected.map { found?.text.contains($0) == true } ?? (found == nil), "\(found?.text ?? "")")
    }

    @Test(arguments: ["file 7 9;inherited 9", "file 7 7;mount", "file 7 7;immutable"])
    func `some obstacles matter only if the file changes`(answer: String) async throws {
        #expect(try await self.finding("", answer, isChanged: false) == nil)
        #expect(try await self.finding("", answer, isChanged: nil)?.doubt != nil)
    }

    @Test func `an earlier command that names the file or its directory makes a note of it`() async throws {
        #expect(try await self.finding("", "file 7 0", after: ["/opt"])?.doubt != nil)
        let found = try #require(try await self.finding("", "file 7 0", isChanged: false, after: ["/opt/b.conf"]))
        #expect(found.doubt == nil)
    }
}
