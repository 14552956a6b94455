// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Backs up and restores through the commands.
@Suite struct RestoreTests {
    private static let storage = "enabled: false, storage: { type: directory, directory: backups, key_file: key }"

    @Test func `a running daemon's backup is restored on an empty machine`() async throws {
        let old = try Project.withBackups(Self.storage, more: "security: { audit: { encryption_at_rest: true } }")
        let daemon = try Running(old.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.says("monitoring ")
        try await old.output("run", "note.yaml")
        let backup = try await old.output("backup", "create")
        let (runs, auditKey) = (try await old.output("runs"), try await old.output("audit", "key"))
        #expect(try await old.output("backup", "list").hasSuffix(backup))
        #expect(try await old.output("backup", "verify").contains("inner.yaml"))
        #expect(FileManager.default.contents(atPath: backup)?.range(of: Data("runbook".utf8)) == nil)
        let refused = try await old.run("restore", backup)
        #expect(refused.status == 1 && refused.complaint.contains("process \(daemon.pid)"), "\(refused)")

        let new = try Project([:])
        let options = ["--store", new.path(".selfheal"), "--files", new.directory, "--key-file", old.path("key")]
        let restored = try await Selfheal.run(["restore", backup] + options)
        try #require(restored.status == 0, "\(restored)")
        #expect(new.names(in: "") == [".selfheal", "inner.yaml", "note.yaml", "selfheal.yaml"])
        #expect(new.data("inner.yaml") == old.data("inner.yaml"))
        let listed = try await new.run("runs")
        #expect(listed.output.contains(runs) && listed.description.contains("restored from a backup"), "\(listed)")
        let export = try await new.output("audit", "export")
        #expect(export.contains("run.ended") && export.contains("store.history_lost"))
        let file = try Selfheal.write(export + "\n", "audit.jsonl", in: new.directory)
        #expect(try await Selfheal.run("audit", "verify", file, "--key", auditKey).status == 0)

        // A changed file is never replaced, and the database that a restore replaces is kept.
        _ = try Selfheal.write("changed", "inner.yaml", in: new.directory)
        let database = new.data(".selfheal/selfheal.db")
        let conflict = try await Selfheal.run(["restore", backup] + options)
        #expect(conflict.status == 1 && conflict.complaint.contains("inner.yaml"), "\(conflict)")
        #expect(try await Selfheal.run(["restore", backup] + options.prefix(2) + options.suffix(2)).status == 0)
        let kept = try #require(new.names(in: ".selfheal").first { $0.hasPrefix("before-restore-") })
        #expect(new.data(".selfheal/\(kept)/selfheal.db") == database)
        #expect(new.data("inner.yaml") == Data("changed".utf8))
    }

    @Test(arguments: [true, false])
    func `a damaged backup or a wrong key is refused before anything changes`(isEncrypted: Bool) async throws {
        let project = try Project.withBackups(Self.storage)
        try await project.output("freeze", "--reason", "to create the store")
        // The comments make the backup longer than two chunks.
        let padding = String(repeating: "# \(String(repeating: "x", count: 997))\n", count: 2_200)
        _ = try Selfheal.write(padding, "note.test.yaml", in: project.directory)
        let right = isEncrypted ? ["--key-file", project.path("key")] : ["--no-encryption"]
        let created = try await Selfheal.run(project.arguments(["backup", "create"] + right))
        let good = try #require(FileManager.default.contents(atPath: String(created.output.dropLast())))
        func restore(_ bytes: Data, _ key: [String]) async throws -> Selfheal.Outcome {
            try bytes.write(to: URL(fileURLWithPath: project.path("copy")))
            let places = ["--store", project.path("new/store"), "--files", project.path("new/files")]
            return try await Selfheal.run(["restore", project.path("copy")] + places + key)
        }

        let (header, chunk) = (82, (1 << 20) + (isEncrypted ? 16 : 32))
        let (first, second) = (header..<(header + chunk), (header + chunk)..<(header + 2 * chunk))
        var damaged = [Data(), good.dropLast(), good + [0], good.prefix(second.upperBound)]
        damaged.append(good.prefix(header) + good[second] + good[first] + good[second.upperBound...])
        for offset in [17, 60, second.lowerBound + 5, good.count - 1] {
            damaged.append(good)
            damaged[damaged.count - 1][offset] ^= 1
        }
        for bytes in damaged {
            let outcome = try await restore(bytes, right)
            #expect(outcome.status == 1 && outcome.complaint.contains(/damaged|not a Selfheal backup/), "\(outcome)")
        }
        let other = String(repeating: "b2", count: 32)
        let otherFile = try Selfheal.write(other, "other", in: project.directory)
        for key in [["--key-file", otherFile]] + (isEncrypted ? [[]] : []) {
            let outcome = try await restore(good, key)
            #expect(outcome.status == 1 && outcome.complaint.contains("encrypted"), "\(outcome)")
        }
        #expect(try await restore(good, ["--key-file", project.path("note.yaml")]).status == 2)
        #expect(!project.names(in: "").contains("new"))

        let rotated = try Selfheal.write("\(other)\n\(Project.key)\n", "rotated", in: project.directory)
        #expect(try await restore(good, isEncrypted ? ["--key-file", rotated] : []).status == 0)
        #expect(project.data("new/files/note.test.yaml") == Data(padding.utf8))
    }
}
