// Selfheal
// SPDX-License-Identifier: Apache-2.0

import InventoryImport
import RunPlan
import Testing

@Suite struct SSHConfigImportTests {
    private static let file = """
        Include conf.d/*
        Host gate
            HostName=gate.example.com
            Port 2200
        Host db1 db2
            hostname %h.internal
            User "postgres"
            SetEnv TOKEN=hunter2
        Match exec "true"
            User never
        Host db* !db2
            ProxyJump ops@gate
        Host *.unused
            User other
        Host *
            User deploy
            IdentityFile /keys/deploy
        """

    @Test func `the first matching value applies`() throws {
        let imported = try Imported(Self.file)
        #expect(imported.nodes.map(\.host) == ["db1.internal", "db2.internal", "gate.example.com"])
        #expect(imported.nodes.map(\.ssh?.user) == ["postgres", "postgres", "deploy"])
        #expect(imported.nodes.map(\.ssh?.port) == [22, 22, 2_200])
        #expect(imported.nodes.allSatisfy { $0.ssh?.identityFile == "/keys/deploy" })
        let jump = try #require(imported.node("db1").ssh?.jumps?.first).access
        #expect(jump.address == "gate.example.com" && jump.port == 2_200 && jump.user == "ops")
        #expect(try imported.node("db2").ssh?.jumps == nil)
    }

    @Test func `everything else is listed without its value`() throws {
        let imported = try Imported(Self.file)
        #expect(imported.omittedLines == [1, 8, 9, 13])
        #expect(!"\(imported.text) \(imported.omissions)".contains("hunter2"))
    }

    @Test func `a file from Windows with tabs imports like a clean one`() throws {
        let messy = "\u{FEFF}" + Self.file.replacing("    ", with: "\t").replacing("\n", with: " # note\r\n")
        #expect(try Imported(messy).text == Imported(Self.file).text)
    }

    @Test func `hosts whose jump hosts form a cycle are listed`() throws {
        let imported = try Imported("Host a\nProxyJump b\nHost b\nProxyJump a\nHost c")
        #expect(imported.names == ["c"] && imported.omittedLines == [1, 3])
    }
}
