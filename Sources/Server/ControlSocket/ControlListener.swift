// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Dispatch
internal import Glibc
internal import SystemIO

/// Accepts connections and enforces their deadlines.
///
/// It is `@unchecked Sendable` because all mutable state is accessed only on the serial `queue`.
final class ControlListener: @unchecked Sendable {
    /// The interval between deadline checks.
    private static let tick = DispatchTimeInterval.milliseconds(250)
    /// The interval at which `stop` checks for unsent replies.
    private static let answerTick = DispatchTimeInterval.milliseconds(10)
    /// The pause before accepting again after the system ran out of descriptors.
    private static let rest = DispatchTimeInterval.milliseconds(500)

    private let queue = DispatchQueue(label: "selfheal.control")
    private let descriptor: Int32
    private let limits: ControlLimits
    private let handler: ControlServer.Handler
    private let source: any DispatchSourceRead
    private let timer: any DispatchSourceTimer
    private let watcher: SocketWatcher
    private var connections: [ObjectIdentifier: ControlConnection] = [:]
    private var isStopped = false
    /// The group is left once the listening descriptor is closed.
    private let listening = DispatchGroup()

    /// Returns `nil` if the process has no file descriptors left.
    init?(_ descriptor: Int32, limits: ControlLimits, handler: @escaping ControlServer.Handler) {
        guard let watcher = SocketWatcher(on: self.queue) else {
            return nil
        }
        self.watcher = watcher
        self.descriptor = descriptor
        self.limits = limits
        self.handler = handler
        self.source = DispatchSource.makeReadSource(fileDescriptor: descriptor, queue: self.queue)
        self.timer = DispatchSource.makeTimerSource(queue: self.queue)
    }

    /// Starts accepting.
    ///
    /// The dispatch sources retain this object until `stop`.
    func start() {
        let (descriptor, listening) = (self.descriptor, self.listening)
        self.source.setEventHandler { self.acceptAll() }
        // Close the descriptor only after the source has released it, because its number can be reused.
        listening.enter()
        self.source.setCancelHandler {
            close(descriptor)
            listening.leave()
        }
        self.timer.setEventHandler { self.closeLate() }
        self.timer.schedule(deadline: .now() + Self.tick, repeating: Self.tick)
        self.source.resume()
        self.timer.resume()
    }

    /// Stops accepting, and waits up to `grace` for pending replies to be sent.
    ///
    /// Their requests are already being executed, so disconnecting would leave the clients unsure of the result.
    func stop(grace: Duration, _ completion: @escaping @Sendable () -> Void = {}) {
        self.queue.async {
            if !self.isStopped {
                self.isStopped = true
                self.source.cancel()
                for connection in self.connections.values where !connection.hasPendingReply {
                    connection.close()
                }
            }
            self.closeWhenAnswered(by: .now + grace, completion)
        }
    }

    private func closeWhenAnswered(by end: ContinuousClock.Instant, _ completion: @escaping @Sendable () -> Void) {
        guard self.connections.values.contains(where: \.hasPendingReply), ContinuousClock.now < end else {
            self.timer.cancel()
            for connection in self.connections.values {
                connection.close()
            }
            self.listening.notify(queue: self.queue, execute: completion)
            return
        }
        self.queue.asyncAfter(deadline: .now() + Self.answerTick) { self.closeWhenAnswered(by: end, completion) }
    }

    private func acceptAll() {
        do {
            while !self.isStopped, let accepted = try UnixSocket.accept(self.descriptor) {
                self.admit(accepted)
            }
        } catch {
            // Out of descriptors or memory. Pause, or the waiting client would wake us again immediately.
            self.source.suspend()
            self.queue.asyncAfter(deadline: .now() + Self.rest) { self.source.resume() }
        }
    }

    private func admit(_ accepted: Int32) {
        guard self.connections.count < self.limits.connections else {
            let refusal = ControlFrame.refusal(
                "the engine already has \(self.limits.connections) clients; try again"
            )
            _ = UnixSocket.send(refusal.bytes[...], to: accepted)
            Glibc.close(accepted)
            return
        }
        let connection = ControlConnection(
            accepted,
            queue: self.queue,
            watcher: self.watcher,
            limits: self.limits,
            handler: self.handler
        )
        let key = ObjectIdentifier(connection)
        self.connections[key] = connection
        connection.start { self.connections[key] = nil }
    }

    private func closeLate() {
        let now = ContinuousClock.now
        for connection in self.connections.values {
            connection.closeIfLate(now)
        }
    }
}
