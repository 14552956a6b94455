// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import Testing

@testable import SelfhealEngine

/// A dry run looks past the prefixes that leave a command the same files.
@Suite struct PrefixedCommandTests {
    private func use(_ script: String) throws -> ScriptOutline.Use {
        try #require(ScriptOutline(.arguments(["sh", "-c", script]), .init()).uses.first)
    }

    @Test(arguments: [
        ("", "cat", false), ("timeout 5", "timeout cat", false), ("nice", "nice cat", false),
        ("env A=1", "env cat", false), ("env PATH=bin", "env", false), ("timeout $LIMIT", "timeout", false),
        ("sudo -n -u app", "", true), ("timeout 5 sudo -H nice", "timeout", true),
    ])
    func `a command needs its file after a prefix`(prefix: String, programs: String, isElevated: Bool) throws {
        let found = try self.use("\(prefix) cat /missing")
        #expect(found.use.needs.filter { !$0.isGuess }.map(\.path) == ["/missing"])
        #expect(found.sought.map(\.name).joined(separator: " ") == programs)
        #expect(found.isElevated == isElevated)
    }

    @Test(arguments: ["chroot /mnt", "nsenter -t 1 -m", "docker exec c", "sudo -R /mnt", "unshare -m", "ssh h"])
    func `a path in another file system is not required here`(prefix: String) throws {
        #expect(try self.use("\(prefix) cat /missing").use.needs.filter { !$0.isGuess }.isEmpty)
    }

    @Test func `a prefix with a path may make a file`() throws {
        #expect(try self.use("flock /run/app.lock cat /a").use.made == nil)
        #expect(try self.use("nice cat /a").use.made == [])
    }
}
