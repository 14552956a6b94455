// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Dispatch
internal import Glibc
internal import SystemIO

/// The engine's side of one client connection.
///
/// ```
///     naming ──▶ reading ──request──▶ answering ──end sent──▶ reading …
///        │          │                     │
///        └──────────┴─────────────────────┴──▶ closed   (hang-up, deadline, malformed, server stopped)
/// ```
///
/// Requests are handled one at a time, and bytes that arrive while a reply is pending violate the protocol. The class
/// is `@unchecked Sendable` because all mutable state is confined to the serial `queue`.
final class ControlConnection: @unchecked Sendable {
    private enum Phase {
        /// The peer's user name is being looked up on another queue, because the lookup may block.
        case naming
        case reading
        case answering(Task<Void, Never>)
        /// The outbox is being drained before the connection closes.
        case leaving
        case closed
    }

    private let descriptor: Int32
    private let queue: DispatchQueue
    private let limits: ControlLimits
    private let handler: ControlServer.Handler
    private let watcher: SocketWatcher
    private var onClose: () -> Void = {}
    private var phase = Phase.naming
    private var incoming: FrameBuffer
    private var outbox: [UInt8] = []
    private var sent = 0
    private var waitsToWrite = false
    private var deadline: ContinuousClock.Instant?
    /// The producer that waits for the outbox to drain.
    ///
    /// It is resumed with whether to continue.
    private var producer: CheckedContinuation<Bool, Never>?
    private var isStreaming = false
    private var piece = [UInt8](repeating: 0, count: UnixSocket.chunkBytes)
    private var peer: ControlPeer?

    init(
        _ descriptor: Int32,
        queue: DispatchQueue,
        watcher: SocketWatcher,
        limits: ControlLimits,
        handler: @escaping ControlServer.Handler
    ) {
        self.descriptor = descriptor
        self.queue = queue
        self.limits = limits
        self.handler = handler
        self.incoming = FrameBuffer(limit: limits.requestBytes)
        self.watcher = watcher
    }

    func start(onClose: @escaping () -> Void) {
        self.onClose = onClose
        self.deadline = .now + self.limits.requestTime
        DispatchQueue.global().async {
            let peer = try? ControlPeer(of: self.descriptor)
            self.queue.async { self.named(peer) }
        }
    }

    private func named(_ peer: ControlPeer?) {
        guard case .naming = self.phase else {
            return
        }
        guard let peer, self.watcher.watch(self.descriptor, { self.handle($0) }) else {
            self.close()
            return
        }
        self.peer = peer
        self.phase = .reading
    }

    private func handle(_ event: Poller.Event) {
        if event.hasInput {
            self.receive()
        }
        if self.waitsToWrite {
            self.transmit()
        }
    }

    func closeIfLate(_ now: ContinuousClock.Instant) {
        if let deadline = self.deadline, now >= deadline {
            self.close()
        }
    }

    /// Whether the client is waiting for a reply that is not fully sent.
    ///
    /// An endless stream does not count.
    var hasPendingReply: Bool {
        switch self.phase {
        case .answering: !self.isStreaming
        case .leaving: true
        case .reading: !self.outbox.isEmpty
        case .naming, .closed: false
        }
    }

    private func cancelHandler() {
        if case .answering(let task) = self.phase {
            task.cancel()
        }
    }

    func close() {
        if case .closed = self.phase {
            return
        }
        self.cancelHandler()
        self.phase = .closed
        self.deadline = nil
        self.producer?.resume(returning: false)
        self.producer = nil
        self.waitsToWrite = false
        self.watcher.forget(self.descriptor)
        Glibc.close(self.descriptor)
        self.onClose()
    }
}

// MARK: - Requests

extension ControlConnection {
    private func receive() {
        switch UnixSocket.receive(into: &self.piece, from: self.descriptor) {
        case .wouldBlock: break
        case .ended: self.close()
        case .moved(let count): self.take(self.piece[..<count])
        }
    }

    private func take(_ bytes: ArraySlice<UInt8>) {
        switch self.phase {
        case .naming, .closed, .leaving: break
        case .answering: self.close()
        case .reading:
            self.incoming.append(bytes)
            do {
                if let frame = try self.incoming.next() {
                    self.begin(frame)
                }
            } catch {
                self.refuse(error.message)
            }
        }
    }

    private func begin(_ frame: ControlFrame) {
        guard case .body(let body) = frame, self.incoming.isEmpty, let peer = self.peer else {
            self.refuse("send one non-empty message per request, and wait for the response before the next")
            return
        }
        self.deadline = nil
        self.isStreaming = false
        let handler = self.handler
        self.phase = .answering(
            Task {
                switch await handler(ControlRequest(body: body), peer) {
                case .single(let reply):
                    _ = await self.send(reply)
                case .stream(let replies):
                    self.queue.async { self.isStreaming = true }
                    // Never break out of this loop. Closing the connection cancels this task, and the stream notifies
                    // its producer only when a cancelled task asks for the next element.
                    for await reply in replies {
                        _ = await self.send(reply)
                    }
                }
                self.queue.async { self.finish() }
            }
        )
    }

    /// Sends the client a refusal and closes the connection.
    private func refuse(_ message: String) {
        self.cancelHandler()
        self.phase = .leaving
        self.put(.refusal(message))
    }
}

// MARK: - Replies

extension ControlConnection {
    /// Queues a frame, and waits while the client is far behind.
    ///
    /// Returns `false` if the client has disconnected.
    private func send(_ body: [UInt8]) async -> Bool {
        await withCheckedContinuation { continuation in
            self.queue.async { self.enqueue(body, continuation) }
        }
    }

    private func enqueue(_ body: [UInt8], _ continuation: CheckedContinuation<Bool, Never>) {
        guard case .answering = self.phase else {
            continuation.resume(returning: false)
            return
        }
        guard !body.isEmpty, body.count <= self.limits.frameBytes else {
            self.refuse("the engine's response has \(body.count) bytes; it must have 1 to \(self.limits.frameBytes)")
            continuation.resume(returning: false)
            return
        }
        self.producer = continuation
        self.put(.body(body))
    }

    private func finish() {
        guard case .answering = self.phase else {
            return
        }
        self.phase = .reading
        self.put(.end)
    }

    private func put(_ frame: ControlFrame) {
        if self.outbox.isEmpty {
            self.deadline = .now + self.limits.replyTime
        }
        self.outbox += frame.bytes
        self.transmit()
    }

    private func transmit() {
        while self.sent < self.outbox.count {
            switch UnixSocket.send(self.outbox[self.sent...], to: self.descriptor) {
            case .moved(let count):
                self.sent += count
                self.deadline = .now + self.limits.replyTime
            case .wouldBlock:
                self.waitUntilWritable()
                return
            case .ended:
                self.close()
                return
            }
        }
        self.drained()
    }

    /// Waits until the socket is writable again, and resumes the producer if little is queued.
    private func waitUntilWritable() {
        if !self.waitsToWrite {
            self.waitsToWrite = true
            self.watcher.change(self.descriptor, to: [.read, .write])
        }
        if self.outbox.count - self.sent < self.limits.outboxBytes {
            self.releaseProducer()
        }
    }

    private func drained() {
        self.outbox.removeAll(keepingCapacity: self.outbox.count <= self.limits.outboxBytes)
        self.sent = 0
        if self.waitsToWrite {
            self.waitsToWrite = false
            self.watcher.change(self.descriptor, to: .read)
        }
        switch self.phase {
        case .leaving: self.close()
        case .reading: self.deadline = .now + self.limits.requestTime
        case .naming, .answering, .closed: self.deadline = nil
        }
        self.releaseProducer()
    }

    private func releaseProducer() {
        self.producer?.resume(returning: true)
        self.producer = nil
    }
}
