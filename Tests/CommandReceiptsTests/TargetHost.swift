// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Foundation
import Glibc
import Synchronization
import TestSupport
import Testing

/// The shells that a target may use as `sh`.
enum HostShell: String, CaseIterable, CustomTestStringConvertible {
    case dash
    case bash
    case busybox

    var path: String? {
        ["/bin/", "/usr/bin/"].map { $0 + self.rawValue }.first { FileManager.default.isExecutableFile(atPath: $0) }
    }

    /// The installed shells.
    ///
    /// Every Debian has dash and bash, and busybox is tested if present.
    static var installed: [HostShell] {
        Self.allCases.filter { $0.path != nil }
    }

    var testDescription: String {
        self.rawValue
    }
}

/// A fake target with its own home directory and shell on this machine.
final class TargetHost {
    let shell: HostShell
    let home: String
    private let path: String
    private let nonces = Mutex(0)
    private let fifos = Mutex<[Fifo]>([])

    init(_ shell: HostShell = .dash) async throws {
        let home = FileManager.default.temporaryDirectory.path + "/receipts-\(UUID().uuidString)"
        let tools = home + "/tools"
        try FileManager.default.createDirectory(atPath: tools, withIntermediateDirectories: true)
        let binary = try #require(shell.path)
        if shell == .busybox {
            let applets = try await Self.applets(of: binary)
            for applet in applets {
                try FileManager.default.createSymbolicLink(atPath: "\(tools)/\(applet)", withDestinationPath: binary)
            }
            self.path = tools
        } else {
            try FileManager.default.createSymbolicLink(atPath: tools + "/sh", withDestinationPath: binary)
            self.path = tools + ":/usr/bin:/bin"
        }
        self.shell = shell
        self.home = home
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.home)
    }

    private static func applets(of busybox: String) async throws -> [String] {
        try await TestProcess(busybox, ["--list"], output: .captured).end().output.split(separator: "\n").map(
            String.init
        )
    }

    var directory: String {
        self.home + "/.selfheal/effects"
    }

    func file(_ name: String) -> String {
        self.home + "/" + name
    }

    func read(_ name: String) -> String {
        (try? String(contentsOfFile: self.file(name), encoding: .utf8)) ?? ""
    }

    func lines(_ name: String) -> [String] {
        self.read(name).split(separator: "\n").map(String.init)
    }

    func receipt(_ id: ReceiptID, _ name: String) -> String {
        ".selfheal/effects/\(id)/\(name)"
    }

    func wrapper(
        term: UInt64 = 1,
        incarnation: StoreIncarnation? = nil,
        store: ReceiptStore? = nil
    ) throws -> ReceiptWrapper {
        let number = self.nonces.withLock { count in
            count += 1
            return count
        }
        return try ReceiptWrapper(
            store: store ?? ReceiptStore(),
            term: term,
            nonce: "n0ncen0ncen0nce\(number)",
            incarnation: incarnation
        )
    }

    /// Opens the store and returns a wrapper for it.
    func opened(term: UInt64 = 1) async throws -> ReceiptWrapper {
        let wrapper = try self.wrapper(term: term)
        let report = try await self.send(wrapper.open(), wrapper)
        #expect(report.answer == .opened)
        return try self.wrapper(term: term, incarnation: #require(report.store).incarnation)
    }

    /// Starts the login shell with the command line, as the transport would.
    func spawn(
        _ script: RemoteScript,
        login: String? = nil,
        environment: [String: String] = [:],
        blocked: [Int32] = []
    ) throws -> WrapperProcess {
        let login = try login ?? #require(self.shell.path)
        var variables = ["HOME": self.home, "PATH": self.path, "SHELL": login]
        variables.merge(environment) { _, new in new }
        let arguments = self.shell == .busybox && login == self.shell.path ? ["sh", "-c"] : ["-c"]
        return try WrapperProcess(
            executable: login,
            arguments: arguments + [script.commandLine],
            environment: variables,
            input: script.standardInput,
            blocked: blocked
        )
    }

    func send(
        _ script: RemoteScript,
        _ wrapper: ReceiptWrapper,
        login: String? = nil,
        environment: [String: String] = [:]
    ) async throws -> ReceiptReport {
        try await self.spawn(script, login: login, environment: environment).report(wrapper)
    }

    func start(_ command: ReceiptCommand, _ wrapper: ReceiptWrapper) async throws -> ReceiptReport {
        try await self.send(wrapper.start(command), wrapper)
    }

    func ask(_ id: ReceiptID, _ wrapper: ReceiptWrapper, sealing: Bool = false) async throws -> ReceiptReport {
        try await self.send(wrapper.ask(id, begunAgo: .zero, sealing: sealing), wrapper)
    }

    func command(_ id: String, _ words: [ShellWord], budget: Duration = .seconds(60)) throws -> ReceiptCommand {
        ReceiptCommand(id: try ReceiptID(id), words: words, budget: budget, grace: .seconds(2))
    }

    /// Creates a FIFO that a command can wait on or report to, so that tests need not sleep.
    ///
    /// The FIFO is held open in both directions, so neither side blocks when opening it.
    func fifo(_ name: String) throws -> Fifo {
        let fifo = try Fifo(self.file(name))
        self.fifos.withLock { $0.append(fifo) }
        return fifo
    }
}

final class Fifo: Sendable, CustomStringConvertible {
    /// A timeout that only a failing test reaches.
    private static let timeoutMilliseconds: Int32 = 60_000

    let description: String
    private let handle: Int32

    init(_ path: String) throws {
        try #require(mkfifo(path, 0o600) == 0)
        self.description = path
        self.handle = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)
        try #require(self.handle >= 0)
    }

    deinit {
        close(self.handle)
    }

    /// Waits for a line.
    func line() async throws -> String {
        var bytes: [UInt8] = []
        while bytes.last != UInt8(ascii: "\n") {
            let isReadable = await onOwnThread {
                var wanted = pollfd(fd: self.handle, events: Int16(POLLIN), revents: 0)
                return poll(&wanted, 1, Self.timeoutMilliseconds) == 1
            }
            try #require(isReadable, "no process wrote to \(self)")
            var byte: UInt8 = 0
            try #require(Glibc.read(self.handle, &byte, 1) == 1)
            bytes.append(byte)
        }
        return String(decoding: bytes.dropLast(), as: UTF8.self)
    }

    /// Unblocks a process that is reading a line.
    func release() throws {
        try #require(write(self.handle, "\n", 1) == 1)
    }
}

/// The process that a transport starts on the host, with its channel.
final class WrapperProcess {
    private let process: TestProcess
    private let output: FileHandle

    /// Starts the process with the signals in `blocked` blocked, as a careless transport would.
    init(
        executable: String,
        arguments: [String],
        environment: [String: String],
        input: [UInt8],
        blocked: [Int32] = []
    ) throws {
        let channel = try TestProcess.makePipe()
        self.output = channel.reading
        self.process = try TestProcess(
            executable,
            arguments,
            environment: environment,
            input: .bytes(input),
            output: .file(channel.writing),
            blockedSignals: blocked
        )
        try channel.writing.close()
    }

    /// Reads until the end of the channel, when sshd would close it.
    ///
    /// No process may hold it open. The status is `nil` if a signal killed the process.
    func raw() async throws -> (bytes: [UInt8], status: Int32?) {
        let bytes = await onOwnThread { [output] in [UInt8](output.readDataToEndOfFile()) }
        let status = try await self.process.end().status
        return (bytes, status < 0 ? nil : status)
    }

    func report(_ wrapper: ReceiptWrapper, outputLimit: Int = 65_536) async throws -> ReceiptReport {
        let (bytes, status) = try await self.raw()
        var parser = ReceiptAnswerParser(nonce: wrapper.nonce, outputLimit: outputLimit)
        _ = parser.consume(bytes)
        return parser.finish(exitStatus: status)
    }

    /// Closes the channel as a lost connection does, runs `meanwhile`, and waits for the process to exit.
    func disconnect(meanwhile: () throws -> Void) async throws {
        try self.output.close()
        try meanwhile()
        _ = try await self.process.end()
    }

    /// Kills the connection abruptly.
    func kill() {
        self.process.stop()
    }
}
