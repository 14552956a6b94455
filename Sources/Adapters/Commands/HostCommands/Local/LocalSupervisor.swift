// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CSupervisor
import CommandReceipts
import Dispatch
import Glibc
import Synchronization
import SystemIO

/// The engine's client for the supervisor process, which starts local commands and records their ends even if the
/// engine has exited.
///
/// The process starts with the first command, and again after it was killed.
package final class LocalSupervisor: Sendable {
    struct Order: Sendable {
        var receipt: String
        var command: ReceiptCommand
        /// The deadline, in hundredths of a second since boot.
        var end: Int64
    }

    enum Update: Hashable, Sendable {
        case ended(ReceiptEnding)
        /// It outlived KILL.
        case stuck
        /// The receipt was sealed before the command started.
        case sealed
        /// Nothing was started.
        case notStarted(reason: String)
        /// Nothing was started: its working directory cannot be entered.
        case noDirectory(reason: String)
        /// The supervisor has exited or does not respond.
        ///
        /// The receipt has the outcome.
        case lost
        /// The caller was cancelled, and the command continues.
        case left
    }

    /// The socket to a supervisor.
    ///
    /// It is closed with its last reference, so that its descriptor is not reused during a write.
    private final class Line: Sendable {
        let socket: Int32
        /// Whether the supervisor has closed its end.
        let hasEnded = Atomic(false)

        init(_ socket: Int32) {
            self.socket = socket
        }

        deinit {
            close(self.socket)
        }
    }

    private struct Waiter {
        let continuation: CheckedContinuation<Update, Never>
        /// The socket on which its order was sent.
        var line: Line?
    }

    /// The waiters, shared with the reader of the socket, which may outlive this object.
    private final class SharedState: Sendable {
        let waiting: Mutex<[UInt32: Waiter]> = Mutex([:])

        func resume(_ number: UInt32, _ update: Update) {
            self.waiting.withLock { $0.removeValue(forKey: number) }?.continuation.resume(returning: update)
        }

        func lose(_ line: Line) {
            let lost = self.waiting.withLock { waiting in waiting.filter { $0.value.line === line }.map(\.key) }
            for number in lost {
                self.resume(number, .lost)
            }
        }
    }

    private let sharedState = SharedState()
    /// The lock serializes orders, which are short and which the supervisor reads promptly.
    private let link: Mutex<Line?> = Mutex(nil)
    private let last = Atomic<UInt32>(0)

    private let variables: Mutex<LocalEnvironment>
    /// The spare receipt directories for its commands.
    let spares = SpareReceipts()

    package init(environment: LocalEnvironment = LocalEnvironment()) {
        self.variables = Mutex(environment)
    }

    /// The environment for local commands.
    ///
    /// Running commands keep theirs.
    package var environment: LocalEnvironment {
        get { self.variables.withLock { $0 } }
        set {
            let isOther = self.variables.withLock { variables in
                defer { variables = newValue }
                return variables != newValue
            }
            if isOther {
                self.link.withLock { Self.leave(&$0) }
            }
        }
    }

    deinit {
        self.link.withLock { Self.drop(&$0) }
    }

    /// Starts the process in advance, so that the first command does not wait for it.
    package func prepare() {
        _ = self.link.withLock { try? self.connect(&$0) }
    }

    /// Removes the spare directories at shutdown.
    package func removeSpares() {
        self.spares.end()
    }

    /// Replaces a spare receipt while the only command is running, so that the next one finds it ready.
    func replaceSpare(in store: LocalReceiptStore) {
        if self.sharedState.waiting.withLock({ $0.count <= 1 }) {
            self.spares.replaceOne(in: store)
        }
    }

    /// Replaces the used spare receipts shortly after the last command, because more commands may be about to start.
    func makeSpares() {
        guard self.sharedState.waiting.withLock({ $0.isEmpty }), self.spares.beginRefill() else {
            return
        }
        Task.detached(priority: .utility) { [spares = self.spares] in
            try? await Task.sleep(for: .milliseconds(100), clock: .continuous)
            spares.fill()
        }
    }

    /// Starts a command and waits for its end.
    ///
    /// `sent` is called once the order has been sent.
    func run(_ order: Order, _ number: UInt32, sent: () -> Void = {}) async -> Update {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                self.sharedState.waiting.withLock { $0[number] = Waiter(continuation: continuation) }
                if Task.isCancelled {
                    // The supervisor has not received the order and never will.
                    self.sharedState.resume(number, .notStarted(reason: "it was stopped before it was started"))
                } else if let reason = self.send(Self.bytes(of: order, number), number) {
                    self.sharedState.resume(number, .notStarted(reason: reason))
                } else {
                    sent()
                }
            }
        } onCancel: {
            self.sharedState.resume(number, .left)
        }
    }

    func nextNumber() -> UInt32 {
        self.last.wrappingAdd(1, ordering: .relaxed).newValue
    }

    /// Stops waiting for a result, because the receipt already has it or it is long overdue.
    ///
    /// `isStuck` means that the supervisor hangs, so later commands get a new one. The old one still records its
    /// commands' ends if it recovers.
    func giveUp(_ number: UInt32, isStuck: Bool = false) {
        if isStuck, let line = self.sharedState.waiting.withLock({ $0[number]?.line }) {
            self.link.withLock { link in
                if link === line {
                    Self.leave(&link)
                }
            }
        }
        self.sharedState.resume(number, .lost)
    }

    /// Closes the connection to a supervisor, which exits after its last command.
    private static func leave(_ link: inout Line?) {
        if let socket = link?.socket {
            shutdown(socket, Int32(SHUT_WR))
        }
        link = nil
    }

    /// Closes the connection in both directions, so that its reader ends and the waiters read their receipts.
    private static func drop(_ link: inout Line?) {
        if let socket = link?.socket {
            shutdown(socket, Int32(SHUT_RDWR))
        }
        link = nil
    }

    // MARK: Messages

    /// Sends an order, and returns the reason if the supervisor did not receive it.
    private func send(_ bytes: [UInt8], _ number: UInt32) -> String? {
        self.link.withLock { link -> String? in
            var reason = ""
            // A killed supervisor is detected by the first write, so retry once. A partial order is ignored.
            for _ in 0..<2 {
                do throws(Failure) {
                    let current = try self.connect(&link)
                    guard let failure = Self.write(bytes, to: current.socket) else {
                        self.sharedState.waiting.withLock { $0[number]?.line = current }
                        if current.hasEnded.load(ordering: .sequentiallyConsistent) {
                            // The supervisor exited after receiving the order, but before its waiter was registered.
                            self.sharedState.lose(current)
                        }
                        return nil
                    }
                    reason = failure
                } catch {
                    return error.text
                }
                Self.drop(&link)
            }
            return "the supervisor of local commands does not accept requests: \(reason)"
        }
    }

    private struct Failure: Error {
        let text: String
    }

    private func connect(_ link: inout Line?) throws(Failure) -> Line {
        if let link {
            return link
        }
        let socket = self.environment.entries.flatMap(\.self).withUnsafeBytes {
            supervisor_start($0.baseAddress?.assumingMemoryBound(to: CChar.self), $0.count)
        }
        guard socket >= 0 else {
            throw Failure(text: "no process could be started: \(String(cString: strerror(errno)))")
        }
        let line = Line(socket)
        // The handler keeps the watcher and the socket until the supervisor's last message.
        let watcher = SocketWatcher(on: Self.queue)
        let isWatched = watcher?.watch(socket) { [sharedState = self.sharedState] _ in
            if !Self.read(from: line.socket, sharedState) {
                watcher?.forget(line.socket)
                line.hasEnded.store(true, ordering: .sequentiallyConsistent)
                sharedState.lose(line)
            }
        }
        guard isWatched == true else {
            throw Failure(text: "no process could be started: too many open files")
        }
        link = line
        return line
    }

    private static let queue = DispatchQueue(label: "selfheal.supervisor", qos: .userInitiated)

    private static func write(_ bytes: [UInt8], to socket: Int32) -> String? {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes {
                Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            if count > 0 {
                rest = rest.dropFirst(count)
            } else if errno != EINTR {
                return String(cString: strerror(errno))
            }
        }
        return nil
    }

    /// Reads the pending messages, and returns whether the connection is still open.
    private static func read(from socket: Int32, _ sharedState: SharedState) -> Bool {
        let size = MemoryLayout<supervisor_report>.stride
        var all = [supervisor_report](repeating: supervisor_report(), count: 64)
        // The number of orders bounds this loop.
        while true {
            // The supervisor writes each message atomically.
            let count = all.withUnsafeMutableBytes { recv(socket, $0.baseAddress, $0.count, Int32(MSG_DONTWAIT)) }
            guard count > 0 else {
                return count < 0 && (errno == EAGAIN || errno == EINTR)
            }
            for update in all.prefix(count / size) {
                sharedState.resume(update.number, Update(update))
            }
        }
    }

    private static func bytes(of order: Order, _ number: UInt32) -> [UInt8] {
        let command = order.command
        var texts: [UInt8] = []
        func add(_ text: some Sequence<UInt8>) {
            texts += text
            texts.append(0)
        }
        add(order.receipt.utf8)
        add((command.workingDirectory ?? "").utf8)
        for word in command.words {
            add(word.bytes)
        }
        for variable in command.environment {
            add(Array("\(variable.name)=".utf8) + variable.value.bytes)
        }
        let head = supervisor_order(
            size: UInt32(MemoryLayout<supervisor_order>.size + texts.count),
            number: number,
            end: order.end,
            grace: command.grace.hundredths,
            kept: Int64(command.outputLimit),
            words: UInt32(command.words.count),
            variables: UInt32(command.environment.count)
        )
        return withUnsafeBytes(of: head) { Array($0) } + texts
    }
}

extension LocalSupervisor.Update {
    fileprivate init(_ update: supervisor_report) {
        switch supervisor_outcome(UInt32(bitPattern: update.word)) {
        case supervisor_exited: self = .ended(ReceiptEnding(status: update.status, cause: .exited))
        case supervisor_timed_out: self = .ended(ReceiptEnding(status: update.status, cause: .timedOut))
        case supervisor_stopped: self = .ended(ReceiptEnding(status: update.status, cause: .stopped))
        case supervisor_stuck: self = .stuck
        case supervisor_sealed: self = .sealed
        case supervisor_not_started: self = .notStarted(reason: String(cString: strerror(update.status)))
        case supervisor_no_directory: self = .noDirectory(reason: String(cString: strerror(update.status)))
        default: self = .lost
        }
    }
}

extension Duration {
    /// Whole hundredths of a second, as receipts count.
    var hundredths: Int64 {
        self.components.seconds * 100 + self.components.attoseconds / 10_000_000_000_000_000
    }
}
