// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization
import SystemIO

/// Probes many TCP ports concurrently from one thread.
///
/// ``shutdown()`` stops the thread. So does releasing the last reference, without waiting.
package final class SocketProber: Sendable {
    /// The concurrency limits.
    ///
    /// Further work is queued in FIFO order.
    package struct Limits: Hashable, Sendable {
        /// Open sockets, kept connections included.
        ///
        /// Stay well below the open-file limit of the process, which is often 1,024.
        package var sockets: Int
        /// The maximum number of active and queued calls.
        ///
        /// Further ones immediately return `notTried`.
        package var outstanding: Int
        /// The maximum number of threads in the system's resolver.
        package var lookups: Int

        package init(sockets: Int = 512, outstanding: Int = 16_384, lookups: Int = 4) {
            precondition(sockets > 0 && outstanding > 0 && lookups > 0, "the configuration rejects limits below one")
            self.sockets = sockets
            self.outstanding = outstanding
            self.lookups = lookups
        }
    }

    private let inbox: DriverInbox
    private let limits: Limits
    private let nextID = Atomic<UInt64>(0)
    /// An executor on the prober's thread, for tasks that never block or compute for long.
    package let executor: any TaskExecutor
    let silentPorts: SilentPorts
    /// Set in a prober from ``forOneReading()``.
    let reading: Reading?

    /// Starts the thread.
    package init(limits: Limits = Limits()) throws(ProbeError) {
        let inbox = try DriverInbox(outstandingLimit: limits.outstanding)
        guard let poller = Poller() else {
            throw ProbeError(.resourceExhausted, "cannot create an epoll descriptor: too many open files")
        }
        let executor = DriverExecutor(inbox: inbox)
        let isStarted = BackgroundThread.start(name: "probe.driver") {
            SocketDriver(inbox: inbox, executor: executor, poller: poller, limits: limits).run()
        }
        guard isStarted else {
            throw ProbeError(.resourceExhausted, "cannot start a probe thread")
        }
        self.executor = executor
        self.inbox = inbox
        self.limits = limits
        self.silentPorts = SilentPorts()
        self.reading = nil
    }

    init(for reading: Reading) {
        self.executor = reading.owner.executor
        self.inbox = reading.owner.inbox
        self.limits = reading.owner.limits
        self.silentPorts = reading.owner.silentPorts
        self.reading = reading
    }

    deinit {
        if self.reading == nil { self.inbox.close() }
    }

    /// Completes all active calls with `notTried`, closes all sockets, and waits until that is done.
    package func shutdown() async {
        self.inbox.close()
        await self.inbox.waitForEnd()
    }

    /// Performs one exchange.
    ///
    /// It never throws, and returns within the request's timeout.
    package func exchange(_ request: SocketExchange) async -> SocketReply {
        await self.perform(request, at: nil, keepsSocket: false).reply
    }

    /// Opens a connection for a protocol of requests and replies.
    package func connect(
        to address: String,
        port: UInt16,
        timeout: Duration
    ) async throws(SocketFailure) -> SocketConnection {
        let request = SocketExchange(address: address, port: port, until: .connected, timeout: timeout)
        let result = await self.perform(request, at: nil, keepsSocket: true)
        guard let token = result.token else {
            throw SocketFailure(outcome: result.reply.outcome, peer: Self.peer(address, port))
        }
        return SocketConnection(prober: self, token: token, peer: Self.peer(address, port))
    }

    /// Runs one job, on a new socket or an open one.
    func perform(_ exchange: SocketExchange, at token: SocketToken?, keepsSocket: Bool) async -> JobResult {
        let submitted = MonotonicTime.now()
        if let refusal = Self.refusal(of: exchange, isOpen: token != nil) {
            return JobResult(reply: SocketReply(outcome: refusal, totalDuration: .zero))
        }
        guard token == nil else {
            return await self.submit(exchange, at: token, keepsSocket: keepsSocket, since: submitted)
        }
        if let outcome = await self.silence(at: exchange.address, port: exchange.port, within: exchange.timeout) {
            let duration = MonotonicTime.now().duration(since: submitted)
            return JobResult(reply: SocketReply(outcome: outcome, totalDuration: duration))
        }
        let result = await self.submit(exchange, at: nil, keepsSocket: keepsSocket, since: submitted)
        let connecting = result.reply.connectDuration == nil ? result.reply.outcome : .completed
        self.record(connecting, after: result.reply.totalDuration, at: exchange.address, port: exchange.port)
        return result
    }

    private func submit(
        _ exchange: SocketExchange,
        at token: SocketToken?,
        keepsSocket: Bool,
        since submitted: MonotonicTime
    ) async -> JobResult {
        let place: JobRequest.Place =
            if let token {
                .open(token)
            } else if let address = SocketAddress(numeric: exchange.address, port: exchange.port) {
                .address(address)
            } else {
                .name(exchange.address, port: exchange.port)
            }
        let owner = self.reading?.owner ?? self
        let id = JobID(rawValue: owner.nextID.wrappingAdd(1, ordering: .relaxed).newValue)
        let cancellation = CancellationFlag()
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let request = JobRequest(
                    id: id,
                    place: place,
                    send: exchange.send,
                    readLimit: min(max(0, exchange.readLimit), SocketExchange.maxReadLimit),
                    until: exchange.until,
                    submitted: submitted,
                    deadline: submitted.advanced(by: exchange.timeout),
                    keepsSocket: keepsSocket,
                    cancellation: cancellation,
                    continuation: continuation
                )
                if let refusal = self.inbox.submit(request) {
                    let reply = SocketReply(outcome: self.outcome(of: refusal), totalDuration: .zero)
                    continuation.resume(returning: JobResult(reply: reply))
                }
            }
        } onCancel: {
            cancellation.set()
            self.inbox.post(.cancel(id))
        }
    }

    func close(_ token: SocketToken) {
        self.inbox.post(.close(token))
    }

    private static func refusal(of exchange: SocketExchange, isOpen: Bool) -> SocketReply.Outcome? {
        if case .bytes(let count) = exchange.until,
            count > min(exchange.readLimit, SocketExchange.maxReadLimit)
        {
            return .tooLong
        }
        guard !isOpen else { return nil }
        if exchange.port == 0 { return .notTried("port 0 is not a port; give the port of the service") }
        // A zero byte would end the name early in C, and another host would be asked.
        if exchange.address.isEmpty || exchange.address.utf8.contains(0) {
            return .notTried("the address is empty or contains a NUL byte; give a host name or an IP address")
        }
        return nil
    }

    private func outcome(of refusal: DriverInbox.Refusal) -> SocketReply.Outcome {
        switch refusal {
        case .full: .overloaded("\(self.limits.outstanding) probes are already running or queued; probe less often")
        case .shutDown: .notTried("the prober is shut down")
        }
    }

    static func peer(_ address: String, _ port: UInt16) -> String {
        address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)"
    }
}
