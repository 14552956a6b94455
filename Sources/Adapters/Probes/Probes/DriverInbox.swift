// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Synchronization
import SystemIO

/// Signals cancellation to the driver, whether or not it has seen the job yet.
final class CancellationFlag: Sendable {
    private let flag = Atomic(false)

    var isSet: Bool { self.flag.load(ordering: .acquiring) }

    func set() {
        self.flag.store(true, ordering: .releasing)
    }
}

/// A unique id for each call into the driver.
struct JobID: Hashable, Sendable {
    let rawValue: UInt64
}

/// Identifies an open socket of the driver.
///
/// The generation changes whenever a slot is reused, so an event or command for a closed socket never reaches the one
/// that reuses its descriptor.
struct SocketToken: Hashable, Sendable {
    let index: UInt32
    let generation: UInt32
}

/// A request from another thread to the driver.
enum DriverCommand: Sendable {
    case begin(JobRequest)
    case cancel(JobID)
    case close(SocketToken)
    case lookedUp(JobID, NameLookup)
}

/// The complete description of one job.
struct JobRequest: Sendable {
    enum Place: Sendable {
        case address(SocketAddress)
        case name(String, port: UInt16)
        case open(SocketToken)
    }

    let id: JobID
    let place: Place
    let send: [UInt8]
    let readLimit: Int
    let until: SocketExchange.End
    let submitted: MonotonicTime
    let deadline: MonotonicTime
    /// Whether the socket outlives a completed job.
    let keepsSocket: Bool
    let cancellation: CancellationFlag
    let continuation: CheckedContinuation<JobResult, Never>
}

struct JobResult: Sendable {
    var reply: SocketReply
    /// The open socket, if the job asked to keep it and completed.
    var token: SocketToken?
}

/// The only channel from other threads to the driver.
///
/// The number of new jobs is limited. Cancellations and other commands are not counted, because each belongs to a
/// counted job.
final class DriverInbox: Sendable {
    enum Refusal: Sendable {
        case full
        case shutDown
    }

    struct Batch {
        var commands: [DriverCommand]
        var tasks: [UnownedJob]
        var isClosing: Bool
    }

    private struct State {
        var commands: [DriverCommand] = []
        /// The tasks that are ready to run on the driver's thread.
        var tasks: [UnownedJob] = []
        /// Whether the driver is blocked in `epoll`.
        ///
        /// Senders wake it only in that case.
        var isAsleep = false
        var outstanding = 0
        var isClosing = false
        var hasEnded = false
        var waitingForEnd: [CheckedContinuation<Void, Never>] = []
    }

    private let state = Mutex(State())
    private let outstandingLimit: Int
    /// Becomes readable when there is work.
    ///
    /// It is closed together with the inbox, so late callers never write to a reused descriptor.
    let wakeDescriptor: Int32

    init(outstandingLimit: Int) throws(ProbeError) {
        self.outstandingLimit = outstandingLimit
        self.wakeDescriptor = eventfd(0, Int32(EFD_NONBLOCK | EFD_CLOEXEC))
        guard self.wakeDescriptor >= 0 else {
            throw ProbeError(
                .resourceExhausted,
                "cannot create an eventfd for probing: \(systemErrorText(clinux_errno()))"
            )
        }
    }

    deinit {
        if self.wakeDescriptor >= 0 { CLinux.close(self.wakeDescriptor) }
    }

    /// Submits a job, or returns the reason that it is refused.
    func submit(_ request: JobRequest) -> Refusal? {
        self.state.withLock { state in
            guard !state.isClosing else { return .shutDown }
            guard state.outstanding < self.outstandingLimit else { return .full }
            state.outstanding += 1
            self.add(.begin(request), to: &state)
            return nil
        }
    }

    func post(_ command: DriverCommand) {
        self.state.withLock { state in
            guard !state.isClosing else { return }
            self.add(command, to: &state)
        }
    }

    /// Enqueues a task, and returns whether the driver is still running.
    func add(_ task: UnownedJob) -> Bool {
        self.state.withLock { state in
            guard !state.hasEnded else { return false }
            state.tasks.append(task)
            self.wake(&state)
            return true
        }
    }

    /// Asks the driver to shut down.
    ///
    /// Further calls have no effect.
    func close() {
        self.state.withLock { state in
            guard !state.isClosing else { return }
            state.isClosing = true
            self.wake(&state)
        }
    }

    /// Waits until the driver has closed its sockets and answered every job.
    func waitForEnd() async {
        await withCheckedContinuation { continuation in
            let hasEnded = self.state.withLock { state in
                if !state.hasEnded { state.waitingForEnd.append(continuation) }
                return state.hasEnded
            }
            if hasEnded { continuation.resume() }
        }
    }

    // MARK: For the driver's thread

    /// Drains the inbox, and releases the slots of finished jobs.
    func take(finished: Int) -> Batch {
        self.state.withLock { state in
            state.outstanding -= finished
            state.isAsleep = false
            defer {
                state.commands = []
                state.tasks = []
            }
            return Batch(commands: state.commands, tasks: state.tasks, isClosing: state.isClosing)
        }
    }

    /// Returns whether the inbox is empty.
    ///
    /// If so, the next submission wakes the driver.
    func prepareToSleep() -> Bool {
        self.state.withLock { state in
            state.isAsleep = state.commands.isEmpty && state.tasks.isEmpty && !state.isClosing
            return state.isAsleep
        }
    }

    /// Marks the driver as stopped, and returns the tasks that must run elsewhere.
    func markEnded() -> [UnownedJob] {
        let (waiting, tasks) = self.state.withLock { state in
            state.hasEnded = true
            defer {
                state.waitingForEnd = []
                state.tasks = []
            }
            return (state.waitingForEnd, state.tasks)
        }
        for continuation in waiting { continuation.resume() }
        return tasks
    }

    private func add(_ command: DriverCommand, to state: inout State) {
        state.commands.append(command)
        self.wake(&state)
    }

    private func wake(_ state: inout State) {
        guard state.isAsleep else { return }
        state.isAsleep = false
        // Fails only when the counter is full, and then the driver is awake anyway.
        _ = eventfd_write(self.wakeDescriptor, 1)
    }
}
