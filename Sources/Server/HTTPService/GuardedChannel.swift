// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPTypes
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import NIOHTTP1
import NIOHTTPTypes
import NIOHTTPTypesHTTP1
import NIOSSL
import Synchronization

/// One client, as Hummingbird serves it.
///
/// ```
///     bytes ─▶ TLS ─▶ parser ─▶ one request at a time ─▶ ConnectionGuard ─▶ Hummingbird ─▶ handler
/// ```
struct GuardedChannel: HTTPChannelHandler {
    let responder: HTTPChannelHandler.Responder
    private let limits: HTTPLimits
    private let hooks: HTTPHooks
    private let connections: OpenConnections
    private let tls: (@Sendable () -> ServerTLS)?

    init(
        limits: HTTPLimits,
        hooks: HTTPHooks,
        tls: (@Sendable () -> ServerTLS)?,
        connections: OpenConnections,
        routes: RouteTable,
        logger: Logger
    ) {
        self.limits = limits
        self.hooks = hooks
        self.connections = connections
        self.tls = tls
        self.responder = { request, writer, channel in
            let source = ApplicationRequestContextSource(channel: channel, logger: logger)
            var client = HTTPClient(address: channel.remoteAddress?.ipAddress ?? "", isEncrypted: tls != nil)
            if tls?().asksForCertificates == true {
                client.certificateNames = await channel.certificateNames()
            }
            let response = try await routes.respond(to: request, of: client, from: source)
            try await writer.write(response: response.head, body: response.body)
        }
    }

    func setup(
        channel: any Channel,
        logger: Logger
    ) -> EventLoopFuture<PendingClient> {
        self.connections.add(channel)
        return channel.eventLoop.makeCompletedFuture {
            var parser = NIOHTTPDecoderLimitConfiguration()
            parser.maxHeaderFieldSize = self.limits.headBytes
            parser.maxHeaderListSize = self.limits.headBytes
            parser.maxHeaderFieldCount = self.limits.headers
            let pipeline = channel.pipeline.syncOperations
            if let tls = self.tls {
                try pipeline.addHandler(NIOSSLServerHandler(context: tls().context))
            }
            try pipeline.configureHTTPServerPipeline(
                withPipeliningAssistance: true,
                withErrorHandling: false,
                withOutboundHeaderValidation: true,
                withEncoderConfiguration: .init(),
                withDecoderLimitConfiguration: parser
            )
            try pipeline.addHandler(ConnectionGuard(self.limits, self.hooks, self.connections))
            try pipeline.addHandler(HTTP1ToHTTPServerCodec(secure: self.tls != nil))
            return PendingClient(
                try NIOAsyncChannel(
                    wrappingChannelSynchronously: channel,
                    configuration: .init(isOutboundHalfClosureEnabled: true)
                )
            )
        }
    }

    func handle(value: PendingClient, logger: Logger) async {
        await self.handleHTTP(asyncChannel: value.take(), logger: logger)
    }
}

/// An accepted connection that is not being served yet.
///
/// If the server stops first, this object closes the channel, because NIO aborts the process when a channel is released
/// unclosed.
final class PendingClient: ServerChildChannelValue {
    typealias Client = NIOAsyncChannel<HTTPRequestPart, HTTPResponsePart>

    var channel: any Channel { self.client.channel }

    private let client: Client
    private let isTaken = Atomic(false)

    init(_ client: Client) {
        self.client = client
    }

    /// Transfers ownership of the channel.
    ///
    /// The caller must close it.
    func take() -> Client {
        self.isTaken.store(true, ordering: .releasing)
        return self.client
    }

    deinit {
        guard !self.isTaken.load(ordering: .acquiring) else {
            return
        }
        Task { [client = self.client] in
            try? await client.executeThenClose { _, _ in }
        }
    }
}

/// Tracks the open connections so that they can be closed.
///
/// At the connection limit, the connection that has been idle longest is evicted, so idle clients cannot lock others
/// out.
final class OpenConnections: Sendable {
    private struct Contents {
        var channels: [ObjectIdentifier: any Channel] = [:]
        /// The connections without a complete request, with a sequence number that orders them by idle time.
        var resting: [ObjectIdentifier: Int] = [:]
        var rests = 0
        var isClosed = false

        /// Removes and returns the connection that has been idle longest.
        mutating func removeLongestIdle() -> (any Channel)? {
            guard let longest = self.resting.min(by: { $0.value < $1.value })?.key else {
                return nil
            }
            self.resting[longest] = nil
            return self.channels[longest]
        }
    }

    private let contents = Mutex(Contents())
    private let places: Int

    init(places: Int) {
        self.places = places
    }

    func add(_ channel: any Channel) {
        let (isClosed, loser) = self.contents.withLock { contents in
            contents.channels[ObjectIdentifier(channel)] = channel
            return (
                contents.isClosed, contents.channels.count >= self.places ? contents.removeLongestIdle() : nil
            )
        }
        loser?.close(promise: nil)
        channel.closeFuture.whenComplete { _ in
            self.contents.withLock { contents in
                contents.channels[ObjectIdentifier(channel)] = nil
                contents.resting[ObjectIdentifier(channel)] = nil
            }
        }
        if isClosed {
            channel.close(promise: nil)
        }
    }

    /// Marks a connection as idle: it is waiting for a request or for the rest of one.
    func rests(_ channel: any Channel) {
        self.contents.withLock { contents in
            contents.rests += 1
            contents.resting[ObjectIdentifier(channel)] = contents.rests
        }
    }

    /// Marks a connection as having a request in progress.
    func works(_ channel: any Channel) {
        self.contents.withLock { $0.resting[ObjectIdentifier(channel)] = nil }
    }

    /// Closes all connections, including any that arrive later.
    func close() {
        let channels = self.contents.withLock { contents in
            contents.isClosed = true
            return Array(contents.channels.values)
        }
        for channel in channels {
            channel.close(promise: nil)
        }
    }
}
