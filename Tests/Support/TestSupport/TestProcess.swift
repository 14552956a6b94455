// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Foundation
import Synchronization

/// A child process of a test.
///
/// The child inherits only its standard streams: no other descriptor, and no blocked or ignored signal. A server that
/// inherited a pipe of another test would keep that test waiting for the end of its output.
package final class TestProcess: Sendable {
    package enum Input {
        case none
        case bytes([UInt8])
        /// A pipe that stays open for ``TestProcess/send(_:)``.
        case interactive
    }

    package enum Output {
        case discarded
        case captured
        /// Captures standard error as a part of standard output.
        case merged
        /// Sends standard output to a file of the caller, and discards standard error.
        case file(FileHandle)
    }

    package struct Outcome: Sendable, CustomStringConvertible {
        /// The exit status, or the negated number of the signal that killed the process.
        package let status: Int32
        package let output: String
        package let complaint: String

        package var description: String { "exit \(self.status)\n\(self.output)\n\(self.complaint)" }
    }

    /// The bytes that have arrived from standard output and standard error.
    package struct Captured: Sendable {
        package var output = Data()
        package var complaint = Data()
    }

    private struct State {
        var captured = Captured()
        var openStreams = 0
        var status: Int32?
        var waiters: [CheckedContinuation<Bool?, Never>] = []
        var expiredWaits: Set<UUID> = []

        var isOver: Bool { self.status != nil && self.openStreams == 0 }
    }

    package let pid: Int32
    private let program: String
    private let input: FileHandle?
    private let state = Mutex(State())
    private let reaped = DispatchGroup()

    /// Starts a program, which the caller must stop or wait for.
    package init(
        _ program: String,
        _ arguments: [String],
        environment: [String: String] = ProcessInfo.processInfo.environment,
        directory: String? = nil,
        input: Input = .none,
        output: Output = .discarded,
        blockedSignals: [Int32] = []
    ) throws {
        // The child's ends of the pipes close when this array is released.
        var streams: [FileHandle?] = [nil, nil, nil]
        var (outputEnd, complaintEnd): (FileHandle?, FileHandle?) = (nil, nil)
        switch input {
        case .none: self.input = nil
        case .bytes, .interactive:
            let pipe = try Self.makePipe()
            streams[0] = pipe.reading
            self.input = pipe.writing
        }
        switch output {
        case .discarded: break
        case .captured:
            let (first, second) = (try Self.makePipe(), try Self.makePipe())
            (outputEnd, streams[1]) = (first.reading, first.writing)
            (complaintEnd, streams[2]) = (second.reading, second.writing)
        case .merged:
            let pipe = try Self.makePipe()
            (outputEnd, streams[1], streams[2]) = (pipe.reading, pipe.writing, pipe.writing)
        case .file(let file): streams[1] = file
        }
        self.program = program
        self.pid = try Self.spawn(
            [program] + arguments,
            environment: environment,
            directory: directory,
            streams: streams,
            blockedSignals: blockedSignals
        )
        self.capture(outputEnd) { $0.output.append($1) }
        self.capture(complaintEnd) { $0.complaint.append($1) }
        self.reaped.enter()
        Thread.detachNewThread { self.reap() }
        if case .bytes(let bytes) = input {
            Thread.detachNewThread {
                self.write(bytes)
                try? self.input?.close()
            }
        }
    }

    package var captured: Captured { self.state.withLock { $0.captured } }
    package var output: String { String(decoding: self.captured.output, as: UTF8.self) }
    package var complaint: String { String(decoding: self.captured.complaint, as: UTF8.self) }
    package var isRunning: Bool { self.state.withLock { $0.status == nil } }

    /// Writes to the input of an interactive process.
    package func send(_ bytes: [UInt8]) async {
        await onOwnThread { self.write(bytes) }
    }

    /// Sends a signal, unless the process has ended and another one may have its id.
    package func signal(_ number: Int32) {
        self.state.withLock { state in
            if state.status == nil { kill(self.pid, number) }
        }
    }

    /// Sends a signal that ends the process at once, and blocks until it has.
    package func stop(with number: Int32 = SIGKILL) {
        self.signal(number)
        self.blockUntilExit()
    }

    /// Waits in a `deinit` or `defer`, which cannot call ``end(within:)``.
    package func blockUntilExit() {
        self.reaped.wait()
    }

    /// Suspends the process, and waits for all its threads, which can answer requests until they have stopped.
    package func freeze() async throws {
        self.signal(SIGSTOP)
        let directory = "/proc/\(self.pid)/task"
        try await waitUntil("\(self.program) to stop", within: .seconds(120)) {
            try FileManager.default.contentsOfDirectory(atPath: directory)
                .compactMap { try? String(contentsOfFile: "\(directory)/\($0)/status", encoding: .utf8) }
                .allSatisfy { $0.contains("State:\tT") }
        }
    }

    /// Waits until the process has exited and its captured streams have ended.
    ///
    /// - Throws: ``WaitTimeout`` at the time limit, after it has killed the process.
    package func end(within limit: Duration? = nil) async throws -> Outcome {
        try await self.waitForState("end", within: limit) { $0.isOver }
        return Outcome(status: self.state.withLock { $0.status ?? -1 }, output: self.output, complaint: self.complaint)
    }

    /// Waits until the captured bytes meet a condition.
    ///
    /// - Throws: ``WaitTimeout`` if the process ends first, or at the time limit, after it has killed the process.
    package func wait(to action: String, within limit: Duration? = nil, until isMet: (Captured) -> Bool) async throws {
        try await self.waitForState(action, within: limit) { isMet($0.captured) }
    }

    private func waitForState(_ action: String, within limit: Duration?, until isMet: (State) -> Bool) async throws {
        let wait = UUID()
        let alarm = limit.map { limit in
            Task {
                let deadline = ProcessDeadline(limit, for: self.pid)
                while case let remaining = deadline.remaining, remaining > .zero {
                    try await Task.sleep(for: remaining)
                }
                self.change { $0.expiredWaits.insert(wait) }
            }
        }
        defer { alarm?.cancel() }
        var hasSucceeded: Bool?
        while hasSucceeded == nil {
            hasSucceeded = await withCheckedContinuation { (waiter: CheckedContinuation<Bool?, Never>) in
                self.state.withLock { state in
                    if isMet(state) {
                        waiter.resume(returning: true)
                    } else if state.isOver || state.expiredWaits.contains(wait) {
                        waiter.resume(returning: false)
                    } else {
                        state.waiters.append(waiter)
                    }
                }
            }
        }
        if hasSucceeded == false {
            let status = self.state.withLock { $0.status }.map { "exit \($0)" } ?? "still running"
            self.signal(SIGKILL)
            let streams = "\(self.output)\n\(self.complaint)"
            throw WaitTimeout(description: "\(self.program) did not \(action) (\(status)):\n\(streams)")
        }
    }

    /// Changes the state, and makes every waiter check it again.
    private func change(_ body: (inout State) -> Void) {
        let waiters = self.state.withLock { state in
            body(&state)
            defer { state.waiters = [] }
            return state.waiters
        }
        for waiter in waiters {
            waiter.resume(returning: nil)
        }
    }

    private func capture(_ pipe: FileHandle?, _ append: @escaping @Sendable (inout Captured, Data) -> Void) {
        guard let pipe else { return }
        self.change { $0.openStreams += 1 }
        Thread.detachNewThread {
            var buffer = [UInt8](repeating: 0, count: 16_384)
            while true {
                let count = read(pipe.fileDescriptor, &buffer, buffer.count)
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { break }
                self.change { append(&$0.captured, Data(bytes: buffer, count: count)) }
            }
            try? pipe.close()
            self.change { $0.openStreams -= 1 }
        }
    }

    /// Blocks `SIGPIPE` for the calling thread and writes, because a child may exit without reading.
    private func write(_ bytes: [UInt8]) {
        var mask = Self.signalSet([SIGPIPE])
        pthread_sigmask(SIG_BLOCK, &mask, nil)
        try? self.input?.write(contentsOf: bytes)
    }

    private func reap() {
        var details = siginfo_t()
        while waitid(P_PID, id_t(self.pid), &details, WEXITED | WNOWAIT) < 0, errno == EINTR {}
        // The id is released under the lock that `signal` takes.
        self.change { state in
            var status: Int32 = -1
            waitpid(self.pid, &status, 0)
            let signal = status & 0x7F
            state.status = signal == 0 ? (status >> 8) & 0xFF : -signal
        }
        self.reaped.leave()
    }
}
