// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Synchronization
import Testing

/// Runs the `selfheal` binary as a process and captures its output and exit status.
enum Selfheal {
    /// A timeout that only a failing test reaches.
    static let timeLimit = Duration.seconds(180)

    /// The path of the binary, next to the test bundle from the same build.
    static let path: String = {
        let bundle = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
        return bundle.deletingLastPathComponent().appendingPathComponent("selfheal").path
    }()

    static let repository = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        .appendingPathComponent("../..").standardizedFileURL.path

    struct Outcome: CustomStringConvertible {
        let status: Int32
        let output: String
        let complaint: String

        var description: String { "exit \(self.status)\n\(self.output)\n\(self.complaint)" }
    }

    static func run(_ words: String..., input: String? = nil) async throws -> Outcome {
        try await self.run(words, input: input)
    }

    static func run(
        _ words: [String],
        environment: [String: String] = [:],
        input: String? = nil
    ) async throws -> Outcome {
        let life = try Running(words, environment: environment, input: input)
        return try await life.end()
    }

    /// Writes a file for one test and returns its path.
    static func write(_ text: String, _ name: String, in directory: String) throws -> String {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let path = "\(directory)/\(name)"
        try text.write(toFile: path, atomically: true, encoding: .utf8)
        return path
    }
}

/// A running `selfheal` process.
final class Running: Sendable {
    private struct State {
        var output = ""
        var complaint = ""
        var openStreams = 2
        var status: Int32?
        var watchers: [CheckedContinuation<Void, Never>] = []
    }

    struct TookTooLong: Error, CustomStringConvertible {
        let description: String
    }

    private let process = Process()
    private let state = Mutex(State())

    /// Starts the process.
    ///
    /// The input is written first, so it must fit into a pipe buffer.
    init(
        _ words: [String],
        program: String = Selfheal.path,
        environment: [String: String] = [:],
        input: String? = nil
    ) throws {
        self.process.executableURL = URL(fileURLWithPath: program)
        self.process.arguments = words
        self.process.currentDirectoryURL = URL(fileURLWithPath: Selfheal.repository)
        self.process.environment = ProcessInfo.processInfo.environment.merging(environment) { $1 }
            .merging(["NO_COLOR": "1"]) { $1 }
        if let input {
            let pipe = Pipe()
            try pipe.fileHandleForWriting.write(contentsOf: Data(input.utf8))
            try pipe.fileHandleForWriting.close()
            self.process.standardInput = pipe
        } else {
            self.process.standardInput = FileHandle.nullDevice
        }
        let (output, complaint) = (Pipe(), Pipe())
        self.process.standardOutput = output
        self.process.standardError = complaint
        self.process.terminationHandler = { [weak self] process in
            self?.change {
                $0.status = process.terminationReason == .exit ? process.terminationStatus : -process.terminationStatus
            }
        }
        try self.process.run()
        self.read(output) { $0.output += $1 }
        self.read(complaint) { $0.complaint += $1 }
    }

    private func read(_ pipe: Pipe, _ add: @escaping @Sendable (inout State, String) -> Void) {
        Thread.detachNewThread { [self] in
            while true {
                let bytes = pipe.fileHandleForReading.availableData
                guard !bytes.isEmpty else {
                    break
                }
                self.change { add(&$0, String(decoding: bytes, as: UTF8.self)) }
            }
            // Foundation would keep the pipe open, and `Process.run` can crash once over a thousand files are open.
            try? pipe.fileHandleForReading.close()
            self.change { $0.openStreams -= 1 }
        }
    }

    private func change(_ body: (inout State) -> Void) {
        let watchers = self.state.withLock { state in
            body(&state)
            defer { state.watchers = [] }
            return state.watchers
        }
        for watcher in watchers {
            watcher.resume()
        }
    }

    var pid: Int32 { self.process.processIdentifier }
    var output: String { self.state.withLock(\.output) }
    var complaint: String { self.state.withLock(\.complaint) }

    func signal(_ number: Int32) {
        kill(self.pid, number)
    }

    /// Waits until the process has written the text to standard error.
    func says(_ text: String, times: Int = 1) async throws {
        try await self.wait("say '\(text)'") { state in
            state.complaint.components(separatedBy: text).count > times
        }
    }

    /// Waits until the process has written the text to standard output.
    func writes(_ text: String, times: Int = 1) async throws {
        try await self.wait("write '\(text)'") { state in
            times == 1 ? state.output.contains(text) : state.output.components(separatedBy: text).count > times
        }
    }

    /// Waits until the process exits.
    func end() async throws -> Selfheal.Outcome {
        try await self.wait("end") { $0.status != nil && $0.openStreams == 0 }
        return self.state.withLock { state in
            Selfheal.Outcome(status: state.status ?? -1, output: state.output, complaint: state.complaint)
        }
    }

    private func wait(_ what: String, until isThere: @escaping @Sendable (borrowing State) -> Bool) async throws {
        let alarm = Task {
            try await Task.sleep(for: Selfheal.timeLimit)
            self.change { _ in }
        }
        defer { alarm.cancel() }
        let end = ContinuousClock.now + Selfheal.timeLimit
        while true {
            // Read both under one lock, because the condition may become true between two reads.
            let now = self.state.withLock { state in
                (isThere: isThere(state), isOver: state.status != nil && state.openStreams == 0)
            }
            guard !now.isThere else {
                return
            }
            guard ContinuousClock.now < end, !now.isOver else {
                self.signal(SIGKILL)
                throw TookTooLong(description: "selfheal did not \(what):\n\(self.output)\n\(self.complaint)")
            }
            await withCheckedContinuation { continuation in
                let isNow = self.state.withLock { state in
                    guard !isThere(state), !(state.status != nil && state.openStreams == 0) else {
                        return true
                    }
                    state.watchers.append(continuation)
                    return false
                }
                if isNow {
                    continuation.resume()
                }
            }
        }
    }
}
