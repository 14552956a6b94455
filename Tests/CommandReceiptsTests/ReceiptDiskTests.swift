// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Foundation
import Glibc
import TestSupport
import Testing

/// Tests hosts whose disk cannot store a receipt.
@Suite struct ReceiptDiskTests {
    @Test(arguments: [("Permission denied", true), ("No space left on device", false)])
    func `only a missing permission suggests another directory`(error: String, hasHint: Bool) {
        #expect(ReceiptRefusal.storeUnwritable("mkdir: \(error)").description.contains("'become.receipts'") == hasHint)
    }

    @Test(arguments: [
        ("sync: /srv/a: Invalid argument", true), ("sync: /srv/options: Input/output error", false),
        ("sync: /srv/a: Input/output error\nsync: /srv: Invalid argument", false),
    ])
    func `only a file system without fsync is synced as a whole`(errors: String, opens: Bool) async throws {
        let host = try await TargetHost()
        try await writeProgram(
            "#!/bin/sh\n[ $# != 0 ] || exit 0\necho '\(errors)' >&2\nexit 1\n",
            to: host.file("tools/sync")
        )
        let wrapper = try host.wrapper()
        let answer = try await host.send(wrapper.open(), wrapper).answer
        #expect((answer == .opened) == opens && "\(answer)".contains("Input/output error") != opens)
    }

    @Test func `a directory that cannot be created is refused with the system's error`() async throws {
        let host = try await TargetHost()
        try "in the way".write(toFile: host.file(".selfheal"), atomically: true, encoding: .utf8)
        let wrapper = try host.wrapper()
        guard case .refused(.storeUnwritable(let reason)) = try await host.send(wrapper.open(), wrapper).answer else {
            Issue.record("not refused")
            return
        }
        #expect(reason.contains("Not a directory") || reason.contains("File exists"))
    }

    @Test(.enabled(if: Volume.isPossible, "needs root, to mount"))
    func `a disk with room for only part of a receipt refuses the command without doubt`() async throws {
        let host = try await TargetHost()
        let volume = try Volume(host)
        let wrapper = try host.wrapper(store: ReceiptStore(directory: volume.path + "/effects"))
        #expect(try await host.send(wrapper.open(), wrapper).answer == .opened)
        let pages = volume.path + "/two-pages"
        try Data(count: 8_192).write(to: URL(fileURLWithPath: pages))
        try volume.fill()
        try FileManager.default.removeItem(atPath: pages)
        let answer = try await host.start(ReceiptOnceTests.ledger(host, "tight"), wrapper).answer
        guard case .refused(.storeUnwritable) = answer else {
            Issue.record("\(answer)")
            return
        }
    }

    // A command does not run without space for its receipt, and a running command still gets its status recorded. The
    // test fills a one-megabyte file system completely.
    @Test(.enabled(if: Volume.isPossible, "needs root, to mount"), arguments: HostShell.installed)
    func `on a full disk nothing starts, and running commands are still recorded`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let volume = try Volume(host)
        let (ready, go) = (try host.fifo("ready"), try host.fifo("go"))
        let store = try ReceiptStore(directory: volume.path + "/effects")
        let wrapper = try host.wrapper(store: store)
        #expect(try await host.send(wrapper.open(), wrapper).answer == .opened)

        let before = try ReceiptOnceTests.ledger(host, "before", then: "echo 1 >'\(ready)'; read x <'\(go)'; exit 4")
        let front = try host.spawn(wrapper.start(before))
        _ = try await ready.line()
        try volume.fill()
        let after = try ReceiptOnceTests.ledger(host, "after")
        guard case .refused(.storeUnwritable(let reason)) = try await host.start(after, wrapper).answer else {
            Issue.record("not refused")
            return
        }
        #expect(reason.contains("No space left"))
        try go.release()
        #expect(try await front.report(wrapper).answer == .done(ReceiptEnding(status: 4, cause: .exited)))
        #expect(host.lines("ledger") == ["before"])

        try volume.makeRoom()
        #expect(try await host.ask(after.id, wrapper).answer == .never(sealed: false))
        let later = try await host.start(after, wrapper).answer
        #expect(later == ReceiptOnceTests.fine)
    }

    @Test(.enabled(if: Volume.isPossible, "needs root, to mount"), arguments: HostShell.installed, [false, true])
    func `on a full disk a query or a stop still prevents a late start`(shell: HostShell, stops: Bool) async throws {
        let host = try await TargetHost(shell)
        let volume = try Volume(host)
        let wrapper = try host.wrapper(store: ReceiptStore(directory: volume.path + "/effects"))
        #expect(try await host.send(wrapper.open(), wrapper).answer == .opened)
        let late = try ReceiptOnceTests.ledger(host, "late")
        try volume.fill()
        let request =
            stops
            ? wrapper.stop(late.id, begunAgo: .zero, grace: .seconds(1))
            : wrapper.ask(late.id, begunAgo: .zero, sealing: true)
        #expect(try await host.send(request, wrapper).answer == .never(sealed: true))
        #expect(try await host.ask(late.id, wrapper).answer == .never(sealed: true))

        try volume.makeRoom()
        #expect(try await host.start(late, wrapper).answer == .refused(.sealed(because: "disk-full")))
        #expect(host.lines("ledger").isEmpty)
    }

    @Test(.enabled(if: Volume.isPossible, "needs root, to mount"))
    func `a disk that fills up between the claim and the start refuses the command without doubt`() async throws {
        let host = try await TargetHost()
        let volume = try Volume(host)
        let wrapper = try host.wrapper(store: ReceiptStore(directory: volume.path + "/effects"))
        #expect(try await host.send(wrapper.open(), wrapper).answer == .opened)
        // Flushing is the last step of a claim.
        try await writeProgram(
            "#!/bin/sh\ncat /dev/zero >'\(volume.path)/ballast'\nexit 0\n",
            to: host.file("tools/sync")
        )
        let command = try ReceiptOnceTests.ledger(host, "squeezed")
        #expect(try await host.start(command, wrapper).answer == .refused(.sealed(because: "disk-full")))
        #expect(try await host.ask(command.id, wrapper).answer == .never(sealed: true))
        #expect(host.lines("ledger").isEmpty)
    }

    @Test(.enabled(if: Volume.isPossible, "needs root, to mount"))
    func `on a read-only disk nothing starts`() async throws {
        let host = try await TargetHost()
        let volume = try Volume(host)
        let wrapper = try host.wrapper(store: ReceiptStore(directory: volume.path + "/effects"))
        #expect(try await host.send(wrapper.open(), wrapper).answer == .opened)
        try volume.makeReadOnly()
        guard
            case .refused(.storeUnwritable(let reason)) =
                try await host.start(ReceiptOnceTests.ledger(host, "x"), wrapper).answer
        else {
            Issue.record("not refused")
            return
        }
        #expect(reason.contains("Read-only"))
        #expect(host.lines("ledger").isEmpty)
    }
}

/// A one-megabyte file system that stays mounted for the lifetime of this object.
final class Volume {
    static var isPossible: Bool {
        geteuid() == 0
    }

    let path: String

    init(_ host: TargetHost) throws {
        self.path = host.file("volume")
        try FileManager.default.createDirectory(atPath: self.path, withIntermediateDirectories: true)
        let result = mount("tmpfs", self.path, "tmpfs", 0, "size=1m")
        try #require(result == 0)
    }

    deinit {
        umount2(self.path, Int32(MNT_DETACH))
    }

    func fill() throws {
        let handle = open(self.path + "/ballast", O_WRONLY | O_CREAT, 0o600)
        defer { close(handle) }
        let page = [UInt8](repeating: 0, count: 4_096)
        while write(handle, page, page.count) > 0 {}
        try #require(errno == ENOSPC)
    }

    /// Grows the volume.
    ///
    /// Removing the filler would not work reliably, because a nearly full tmpfs accounts for freed pages late.
    func makeRoom() throws {
        let result = mount("tmpfs", self.path, "tmpfs", UInt(MS_REMOUNT), "size=8m")
        try #require(result == 0)
    }

    func makeReadOnly() throws {
        let result = mount("tmpfs", self.path, "tmpfs", UInt(MS_REMOUNT | MS_RDONLY), "size=1m")
        try #require(result == 0)
    }
}
