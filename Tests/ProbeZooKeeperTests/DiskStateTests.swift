// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import Testing

@testable import ProbeZooKeeper

/// Tests the script and its parser together, on local directories and with this host's shells.
@Suite struct DiskStateTests {
    static let shells: [[String]] = [["/bin/sh"], ["/bin/bash", "--posix"], ["/usr/bin/busybox", "sh"]]
        .filter { FileManager.default.isExecutableFile(atPath: $0[0]) }

    /// A member's data directory, removed when the test ends.
    private final class Folder {
        let url: URL

        init(myID: String? = "2\n") throws {
            self.url = try ZooKeeperServer.temporaryDirectory()
            if let myID { try self.write("myid", Array(myID.utf8)) }
        }

        deinit {
            try? FileManager.default.removeItem(at: self.url)
        }

        var path: String { self.url.path }

        func write(_ name: String, _ bytes: [UInt8], size: Int? = nil) throws {
            let file = self.url.appending(path: name)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try Data(bytes).write(to: file)
            if let size {
                let handle = try FileHandle(forWritingTo: file)
                try handle.truncate(atOffset: UInt64(size))
                try handle.close()
            }
        }

        func writeEpochs(current: String?, accepted: String?) throws {
            if let current { try self.write("version-2/currentEpoch", Array(current.utf8)) }
            if let accepted { try self.write("version-2/acceptedEpoch", Array(accepted.utf8)) }
        }
    }

    private func state(
        _ directory: Folder,
        logs: Folder? = nil,
        shell: [String] = ["/bin/sh"]
    ) async throws -> ZooKeeperDiskState {
        try await self.state(of: directory, logs: logs?.path, keeping: logs, shell: shell)
    }

    /// Inspects a directory, which must not be removed before the script has ended.
    private func state(
        of directory: Folder,
        data: String? = nil,
        logs: String? = nil,
        keeping other: Folder? = nil,
        shell: [String] = ["/bin/sh"],
        as user: [String] = []
    ) async throws -> ZooKeeperDiskState {
        defer { withExtendedLifetime((directory, other)) {} }
        let output = try await runDiskScript(data: data ?? directory.path, logs: logs, shell: shell, as: user).output
        return ZooKeeperDiskState(scriptOutput: output)
    }

    @Test(arguments: Self.shells)
    func `a change of epoch is a gap from the last record that a log or a snapshot has`(shell: [String]) async throws {
        let directory = try self.whole()
        try directory.write("version-2/log.200000001", DiskWriter.log(1...3, epoch: 2), size: 64 << 20)
        try directory.writeEpochs(current: "2", accepted: "2")
        let next = Zxid(epoch: 2, counter: 1)
        #expect(try await self.state(directory, shell: shell).gaps == [Zxid(epoch: 1, counter: 9)...next])
        try directory.write("version-2/snapshot.100000050", DiskWriter.snapshot())
        #expect(try await self.state(directory, shell: shell).gaps == [Zxid(epoch: 1, counter: 0x50)...next])
    }

    private func whole() throws -> Folder {
        let directory = try Folder()
        try directory.write("version-2/snapshot.0", DiskWriter.snapshot())
        try directory.write("version-2/log.100000001", DiskWriter.log(1...9), size: 64 << 20)
        try directory.writeEpochs(current: "1", accepted: "1")
        return directory
    }

    @Test(arguments: Self.shells)
    func `a healthy member is intact, in every shell`(shell: [String]) async throws {
        let directory = try self.whole()
        try directory.write(
            "version-2/snapshot.100000003",
            DiskWriter.snapshot(payload: [UInt8](repeating: 7, count: 200_000))
        )
        try directory.write("version-2/log.1", DiskWriter.log(1...1, epoch: 0))
        try directory.write("version-2/log.100000001.bak", [1])
        try directory.write("version-2/snapshot.tmp", [1])
        try directory.write("initialize", [])
        let state = try await self.state(directory, shell: shell)
        #expect(state.verdict == .intact)
        #expect(state.myID == 2)
        #expect(state.currentEpoch == 1)
        #expect(state.acceptedEpoch == 1)
        #expect(state.lastZxid == .exactly(Zxid(epoch: 1, counter: 9)))
        #expect(state.origin == .emptyTree(firstRecordTime: 1_700_000_000_000))
        #expect(state.lastRecordTime == 1_700_000_000_000)
        #expect(state.logNames == ["log.100000001", "log.1"])
        #expect(state.snapshots.map(\.name) == ["snapshot.100000003", "snapshot.0"])
        #expect(state.snapshots.map(\.check) == [.ends, .checksum])
        #expect(state.initializeMarkers == ["data", "log"])
        #expect(state.notes == ["only the header and the end of snapshot.100000003 were checked"])
    }

    @Test(arguments: Self.shells)
    func `the settings of a profile change no reading`(shell: [String]) async throws {
        let directory = try self.whole()
        let profile = ["TIME_STYLE=long-iso", "QUOTING_STYLE=c", "BLOCK_SIZE=human-readable", "POSIXLY_CORRECT=1"]
        let state = try await self.state(of: directory, shell: shell, as: ["/usr/bin/env"] + profile)
        #expect(state.verdict == .intact && state.lastZxid == .exactly(Zxid(epoch: 1, counter: 9)))
    }

    @Test func `a log that is no file is unknown`() async throws {
        let directory = try Folder()
        try directory.write("version-2/log.1/file", [])
        #expect(try await self.state(directory).verdict == .unknown("log.1 is not a file"))
    }

    @Test func `a preallocated log is read quickly wherever its data ends`() async throws {
        for megabytes in [0, 3, 40] {
            let directory = try self.whole()
            let payload = [UInt8](repeating: 5, count: 1_000_000)
            var log = DiskWriter.logHeader
            for counter in 0..<megabytes {
                log += DiskWriter.record(Zxid(epoch: 1, counter: Int64(counter + 1)), payload: payload)
            }
            log += DiskWriter.record(Zxid(epoch: 1, counter: 1_000))
            try directory.write("version-2/log.100000001", log, size: 64 << 20)
            defer { withExtendedLifetime(directory) {} }
            let (output, duration) = try await runDiskScript(data: directory.path)
            let state = ZooKeeperDiskState(scriptOutput: output)
            #expect(state.verdict == .intact)
            #expect(state.lastZxid == .exactly(Zxid(epoch: 1, counter: 1_000)))
            #expect(output.count < DiskStateScript.outputLimit)
            // This normally takes a sixtieth of the limit. A script that starts a program for each record takes hours.
            #expect(duration < .seconds(60))
        }
    }

    @Test func `zeros within the data are not its end`() async throws {
        let directory = try self.whole()
        let zeros = [UInt8](repeating: 0, count: 900_000)
        var log = DiskWriter.log(1...2, payload: zeros)
        log += DiskWriter.record(Zxid(epoch: 1, counter: 3))
        try directory.write("version-2/log.100000001", log, size: 64 << 20)
        #expect(try await self.state(directory).lastZxid == .exactly(Zxid(epoch: 1, counter: 3)))
    }

    @Test func `a last record longer than what is sent gives a lower bound`() async throws {
        let directory = try self.whole()
        let log =
            DiskWriter.log(1...1)
            + DiskWriter.record(Zxid(epoch: 1, counter: 2), payload: [UInt8](repeating: 5, count: 1_400_000))
        try directory.write("version-2/log.100000001", log, size: 64 << 20)
        let state = try await self.state(directory)
        #expect(state.verdict == .intact)
        #expect(state.lastZxid == .atLeast(Zxid(epoch: 1, counter: 1)))
    }

    @Test func `an empty member is lost, whether or not its directories exist`() async throws {
        let bare = try Folder()
        #expect(try await self.state(bare).verdict == .lost)
        let emptied = try Folder()
        try emptied.writeEpochs(current: "-1", accepted: "-1")
        let state = try await self.state(emptied)
        #expect(state.verdict == .lost)
        #expect(state.currentEpoch == -1)
        let logs = try Folder(myID: nil)
        #expect(try await self.state(bare, logs: logs).verdict == .lost)
    }

    @Test(arguments: Self.shells)
    func `the files of a first start are not data, but a corrupt later snapshot may be`(shell: [String]) async throws {
        let directory = try Folder()
        try directory.write("version-2/snapshot.0", DiskWriter.snapshot())
        try directory.writeEpochs(current: "7", accepted: "7")
        #expect(try await self.state(directory, shell: shell).verdict == .lost)
        try directory.write("version-2/log.700000001", DiskWriter.logHeader, size: 1 << 20)
        #expect(try await self.state(directory, shell: shell).verdict == .lost)
        try directory.write("version-2/snapshot.100000005", [1, 2, 3])
        #expect(
            try await self.state(directory, shell: shell).verdict
                == .unknown("only the empty snapshot.0 can be read, but other files may have held data")
        )
    }

    @Test func `data that could not be inspected is unknown, never lost`() async throws {
        let unmounted = try Folder(myID: nil)
        #expect(
            try await self.state(unmounted).verdict
                == .unknown(
                    "the data directory holds neither myid nor data; is its disk mounted, and is the path right?"
                )
        )
        #expect(
            try await self.state(of: unmounted, data: unmounted.path + "/nowhere").verdict
                == .unknown("the data directory does not exist or cannot be seen; check the path")
        )
        let directory = try self.whole()
        #expect(
            try await self.state(of: directory, logs: "/nowhere").verdict
                == .unknown("the log directory does not exist or cannot be seen; check the path")
        )
        #expect(
            try await self.state(of: directory, data: directory.path + "/myid").verdict
                == .unknown("the data directory is not a directory")
        )
    }

    @Test(.enabled(if: getuid() == 0 && FileManager.default.isExecutableFile(atPath: "/usr/bin/setpriv")))
    func `an unreadable directory or file is unknown`() async throws {
        let nobody = ["/usr/bin/setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        for (name, mode) in [
            ("", 0o700), ("version-2", 0o700), ("version-2", 0o744), ("version-2/log.100000001", 0o600),
            ("version-2/snapshot.0", 0o600), ("version-2/currentEpoch", 0o600), ("myid", 0o600),
        ] {
            let directory = try self.whole()
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: directory.path)
            #expect(try await self.state(of: directory, as: nobody).verdict == .intact)
            let path = directory.url.appending(path: name).path
            try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: path)
            let verdict = try await self.state(of: directory, as: nobody).verdict
            guard case .unknown = verdict else {
                Issue.record("'\(name)' with mode \(String(mode, radix: 8)): \(verdict)")
                continue
            }
        }
    }

    @Test func `complete logs without a snapshot are unknown, because some servers start from them`() async throws {
        let directory = try self.whole()
        try FileManager.default.removeItem(at: directory.url.appending(path: "version-2/snapshot.0"))
        let verdict = try await self.state(directory).verdict
        guard case .unknown(let reason) = verdict else {
            Issue.record("\(verdict)")
            return
        }
        #expect(reason.contains("snapshot.trust.empty"))
    }

    @Test func `data that a server would refuse is damaged`() async throws {
        let table: [(String, (Folder) throws -> Void)] = [
            (
                "there is no snapshot, and the transaction logs do not start at the first transaction",
                {
                    try FileManager.default.moveItem(
                        at: $0.url.appending(path: "version-2/log.100000001"),
                        to: $0.url.appending(path: "version-2/log.100000005")
                    )
                    try FileManager.default.removeItem(at: $0.url.appending(path: "version-2/snapshot.0"))
                }
            ),
            ("acceptedEpoch 1 is lower than currentEpoch 2", { try $0.writeEpochs(current: "2", accepted: "1") }),
            (
                "currentEpoch 0 is older than the last transaction 0x100000009",
                { try $0.writeEpochs(current: "0", accepted: "1") }
            ),
            ("currentEpoch does not contain a number", { try $0.writeEpochs(current: "x", accepted: "1") }),
            ("acceptedEpoch does not contain a number", { try $0.writeEpochs(current: "1", accepted: "") }),
            (
                "no snapshot is valid; snapshot.0: the end is missing",
                {
                    try $0.write("version-2/snapshot.0", Array(DiskWriter.snapshot().dropLast(2)))
                }
            ),
            (
                "log.100000001: the header does not say ZKLG, at byte 0",
                {
                    try $0.write("version-2/log.100000001", [], size: 1_000)
                }
            ),
            (
                "log.100000001 is empty and not the newest log",
                {
                    try $0.write("version-2/log.100000001", [])
                    try $0.write("version-2/log.100000002", DiskWriter.logHeader, size: 1 << 20)
                }
            ),
        ]
        for (reason, damage) in table {
            let directory = try self.whole()
            try damage(directory)
            #expect(try await self.state(directory).verdict == .damaged(reason))
        }
    }

    @Test func `damage that a server tolerates is intact, with a note`() async throws {
        // The newest snapshot is corrupt, and an older one is intact.
        let directory = try self.whole()
        try directory.write("version-2/snapshot.100000005", [1, 2, 3])
        let older = try await self.state(directory)
        #expect(older.verdict == .intact)
        #expect(older.notes == ["snapshot.100000005 is corrupt; a server would start from snapshot.0"])

        // The newest log was created but is still empty.
        try directory.write("version-2/log.10000000a", [])
        #expect(try await self.state(directory).verdict == .intact)
        #expect(try await self.state(directory).lastZxid == .exactly(Zxid(epoch: 1, counter: 9)))
        try directory.write("version-2/log.10000000a", DiskWriter.logHeader, size: 64 << 20)
        #expect(try await self.state(directory).lastZxid == .exactly(Zxid(epoch: 1, counter: 9)))

        // Without epoch files, the server derives them from the last transaction.
        try FileManager.default.removeItem(at: directory.url.appending(path: "version-2/currentEpoch"))
        try FileManager.default.removeItem(at: directory.url.appending(path: "version-2/acceptedEpoch"))
        #expect(try await self.state(directory).verdict == .intact)
        #expect(try await self.state(directory).currentEpoch == nil)

        // An epoch that was being written.
        try directory.writeEpochs(current: "0", accepted: "1")
        try directory.write("version-2/currentEpoch.tmp", [UInt8(ascii: "1")])
        #expect(try await self.state(directory).verdict == .intact)

        // A member that has just received its snapshot from the leader.
        let synced = try Folder()
        try synced.write("version-2/snapshot.300000007", DiskWriter.snapshot())
        #expect(try await self.state(synced).lastZxid == .exactly(Zxid(epoch: 3, counter: 7)))
    }

    @Test func `logs in a directory of their own are found`() async throws {
        let data = try Folder()
        try data.write("version-2/snapshot.0", DiskWriter.snapshot())
        let logs = try Folder(myID: nil)
        try logs.write("version-2/log.100000001", DiskWriter.log(1...4))
        try logs.write("initialize", [])
        let state = try await self.state(data, logs: logs)
        #expect(state.verdict == .intact)
        #expect(state.lastZxid == .exactly(Zxid(epoch: 1, counter: 4)))
        #expect(state.initializeMarkers == ["log"])
    }

    @Test func `odd names neither break the script nor reach the shell`() async throws {
        let parent = try Folder()
        let name = "a b'\"$(touch \(parent.path)/pwned)`;*"
        try parent.write("\(name)/myid", Array("3".utf8))
        try parent.write("\(name)/version-2/snapshot.0", DiskWriter.snapshot())
        try parent.write("\(name)/version-2/log.1\nproblem x", [1])
        let state = try await self.state(of: parent, data: "\(parent.path)/\(name)")
        #expect(state.myID == 3)
        #expect(!FileManager.default.fileExists(atPath: parent.path + "/pwned"))
    }

    @Test func `truncated, altered or unrelated output is unknown`() async throws {
        let directory = try self.whole()
        defer { withExtendedLifetime(directory) {} }
        let output = try await runDiskScript(data: directory.path).output
        #expect(ZooKeeperDiskState(scriptOutput: output).verdict == .intact)
        for length in [0, 10, 100, output.count / 2, output.count - 2] {
            guard case .unknown = ZooKeeperDiskState(scriptOutput: Array(output.prefix(length))).verdict else {
                Issue.record("\(length) of \(output.count) bytes were enough")
                continue
            }
        }
        let text = String(decoding: output, as: UTF8.self)
        for changed in [
            text.replacing("directory data ok\n", with: ""),
            text.replacing("directory data ok", with: "directory data splendid"),
            text.replacing("done", with: "problem cannot read log.1\ndone"),
            text.replacing("done", with: "sh: 1: dd: not found\ndone"),
            text.replacing("bytes log log.100000001 0 65536", with: "bytes log log.100000001 0 65537"),
            text.replacing("bytes log log.100000001", with: "bytes log log.2"),
            text.replacing("WktTTg", with: "Wkt?Tg"),
            "bash: line 1: sh: command not found\n",
        ] {
            guard case .unknown = ZooKeeperDiskState(scriptOutput: Array(changed.utf8)).verdict else {
                Issue.record("taken: \(changed.prefix(200))")
                continue
            }
        }
    }

    @Test func `base64 is decoded, and invalid input is refused`() {
        for (text, bytes) in [("", ""), ("Zg==", "f"), ("Zm8=", "fo"), ("Zm9v", "foo"), ("Zm9vYg==", "foob")] {
            var decoder = Base64Decoder()
            let isRead = decoder.add(Array(text.utf8)[...])
            #expect(isRead && decoder.bytes == Array(bytes.utf8))
        }
        for text in ["Zg==Zg", "Z*", "Zg "] {
            var decoder = Base64Decoder()
            let isRead = decoder.add(Array(text.utf8)[...])
            #expect(!isRead)
        }
    }
}
