// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import HummingbirdCore
import Logging
import NIOCore
import NIOPosix
import Synchronization

package struct HTTPServerError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String
}

/// An HTTP server for the console, the API, Prometheus, Alertmanager and webhook senders.
///
/// It runs Hummingbird behind a `ConnectionGuard`. All sockets and handlers share one thread, so that a request wakes
/// no other thread. Handlers must not block it.
package final class HTTPServer: Sendable {
    package typealias Handler = @Sendable (HTTPRequest) async -> HTTPAnswer

    private let server: Server<GuardedChannel>
    private let connections: OpenConnections
    private let task: Task<Void, Never>
    private let closed: EventLoopFuture<Void>
    private let hasClosed: HasClosed
    /// The port it listens on, which the system chose if none was given.
    package let port: Int

    private final class HasClosed: Sendable {
        let value = Atomic(false)
    }

    private init(
        _ server: Server<GuardedChannel>,
        connections: OpenConnections,
        task: Task<Void, Never>,
        closed: EventLoopFuture<Void>,
        port: Int
    ) {
        self.server = server
        self.connections = connections
        self.task = task
        self.closed = closed
        let hasClosed = HasClosed()
        self.hasClosed = hasClosed
        closed.whenComplete { _ in hasClosed.value.store(true, ordering: .releasing) }
        self.port = port
    }

    /// The event loop that all servers share for the life of the process.
    private static let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    /// The listen backlog.
    private static let backlog = 512
    /// The pause before accepting again after the system ran out of descriptors or memory.
    private static let rest = TimeAmount.milliseconds(500)

    /// Listens on an address of this machine, such as `127.0.0.1` or `::`.
    ///
    /// With `tls` it serves HTTPS, and asks for the current certificate for each connection.
    package static func start(
        address: String,
        port: Int,
        limits: HTTPLimits = HTTPLimits(),
        hooks: HTTPHooks = HTTPHooks(),
        tls: (@Sendable () -> ServerTLS)? = nil,
        routes: [HTTPRoute] = [],
        fallback: @escaping Handler
    ) async throws(HTTPServerError) -> HTTPServer {
        guard (try? SocketAddress(ipAddress: address, port: port)) != nil else {
            throw HTTPServerError(description: "'\(address)' is not an IP address, such as 127.0.0.1 or ::")
        }
        // Client errors are reported to the client, not logged.
        let silence = Logger(label: "selfheal.http") { _ in SwiftLogNoOpLogHandler() }
        let connections = OpenConnections(places: limits.connections)
        let started = Self.loops.next().makePromise(of: (port: Int, closed: EventLoopFuture<Void>).self)
        let server = Server(
            childChannelSetup: GuardedChannel(
                limits: limits,
                hooks: hooks,
                tls: tls,
                connections: connections,
                routes: RouteTable(routes, hooks: hooks, pacer: StreamPacer(on: Self.loops.next()), fallback: fallback),
                logger: silence
            ),
            configuration: ServerConfiguration(
                address: .hostname(address, port: port),
                backlog: Self.backlog,
                availableConnectionsDelegate: MaximumAvailableConnections(limits.connections, logger: silence)
            ),
            onServerRunning: { channel in
                await Self.keepAccepting(channel)
                started.succeed((channel.localAddress?.port ?? port, channel.closeFuture))
            },
            eventLoopGroup: Self.loops,
            logger: silence
        )
        let task = Task(executorPreference: LoopExecutor(loop: Self.loops.next())) {
            do {
                try await server.run()
            } catch {
                started.fail(error)
            }
        }
        do {
            let (port, closed) = try await started.futureResult.get()
            return HTTPServer(server, connections: connections, task: task, closed: closed, port: port)
        } catch {
            let reason = (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(error)"
            throw HTTPServerError(description: "cannot listen on \(address), port \(port): \(reason)")
        }
    }

    /// Runs tasks on the thread of an event loop.
    private final class LoopExecutor: TaskExecutor {
        private let loop: any EventLoop

        init(loop: any EventLoop) {
            self.loop = loop
        }

        func enqueue(_ job: consuming ExecutorJob) {
            let job = UnownedJob(job)
            self.loop.execute { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
        }
    }

    /// Keeps the server accepting after the system runs out of descriptors.
    ///
    /// Otherwise the error would end Hummingbird's accept loop.
    private static func keepAccepting(_ channel: any Channel) async {
        _ = try? await channel.eventLoop.submit {
            try channel.pipeline.syncOperations.addHandler(
                AcceptBackoffHandler(shouldForwardIOErrorCaught: false) { _ in Self.rest },
                position: .first
            )
        }.get()
    }

    /// Returns when the listener has closed for any reason, or when the task is cancelled.
    package func untilClosed() async {
        let (ends, end) = AsyncStream<Void>.makeStream()
        self.closed.whenComplete { _ in end.finish() }
        for await _ in ends {}
    }

    /// Stops accepting, waits up to `grace` for pending responses, and closes all connections.
    package func stop(grace: Duration = .seconds(2)) async {
        // A server that has already closed cannot be shut down gracefully.
        guard !self.hasClosed.value.load(ordering: .acquiring) else {
            self.task.cancel()
            self.connections.close()
            return
        }
        let end = Task { [task = self.task, connections = self.connections] in
            try await Task.sleep(for: grace, clock: .continuous)
            task.cancel()
            connections.close()
        }
        try? await self.server.shutdownGracefully()
        end.cancel()
    }
}
