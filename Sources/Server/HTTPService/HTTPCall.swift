// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Synchronization

/// One request to another daemon, on a connection of its own, whose response can be read as it arrives.
///
/// The request is never repeated, and no proxy is used. One task at a time may read the response.
package final class HTTPCall: Sendable {
    package struct Failure: Error, Hashable, Sendable {
        package let message: String
        /// Whether the server may have received the request.
        package let mayHaveArrived: Bool

        package init(_ message: String, mayHaveArrived: Bool = true) {
            self.message = message
            self.mayHaveArrived = mayHaveArrived
        }

        fileprivate init(_ error: any Error, isConnected: Bool) {
            switch error {
            case let failure as Failure: self = failure
            case NIOSSLError.handshakeFailed, is NIOSSLExtraError:
                self.init("the TLS handshake failed: \(error)", mayHaveArrived: false)
            case let error as NIOConnectionError:
                self =
                    error.connectionErrors.first.map { Self($0.error, isConnected: false) }
                    ?? Self("its host name cannot be resolved", mayHaveArrived: false)
            case let error as IOError:
                self.init(String(cString: strerror(error.errnoCode)).lowercased(), mayHaveArrived: isConnected)
            case ChannelError.connectTimeout: self.init("the connection timed out", mayHaveArrived: false)
            default: self.init("\(error)", mayHaveArrived: isConnected)
            }
        }
    }

    fileprivate typealias Parts = AsyncThrowingStream<HTTPClientResponsePart, any Error>

    /// The limit for a whole body, and for one line of a stream.
    package static let bodyBytes = 128 << 20
    /// The unread bytes at which reading pauses.
    fileprivate static let unreadBytes = 1 << 20
    private static let connectTime = Duration.seconds(3)
    private static let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    fileprivate final class Unread: Sendable {
        let bytes = Atomic(0)
    }

    private let channel: any Channel
    private let parts: Parts
    private let unread: Unread
    /// The start of an incomplete line.
    private let rest = Mutex<[UInt8]>([])

    /// Connects and sends the request; the call fails once the server has been silent for `silence`.
    package init(
        _ request: HTTPRequest,
        host: String,
        port: Int,
        tls: ClientTLS?,
        silence: Duration
    ) async throws(Failure) {
        let bootstrap = ClientBootstrap(group: Self.loops).connectTimeout(TimeAmount(min(silence, Self.connectTime)))
        let connection: (any Channel, Parts, Unread)
        do {
            // The initializer runs once for each address that is tried, so each attempt has its own stream.
            connection = try await bootstrap.connect(host: host, port: port) { channel in
                channel.eventLoop.makeCompletedFuture { () throws -> (any Channel, Parts, Unread) in
                    let (parts, inbox) = Parts.makeStream()
                    let (pipeline, unread) = (channel.pipeline.syncOperations, Unread())
                    try pipeline.addHandler(IdleStateHandler(readTimeout: TimeAmount(silence)))
                    if let tls {
                        // An IP address is not sent as a server name, and is verified against the socket's address.
                        let name = (try? SocketAddress(ipAddress: host, port: port)) == nil ? host : nil
                        try pipeline.addHandler(NIOSSLClientHandler(context: tls.context, serverHostname: name))
                    }
                    try pipeline.addHTTPClientHandlers()
                    try pipeline.addHandler(ResponseHandler(inbox: inbox, unread: unread))
                    return (channel, parts, unread)
                }
            }
        } catch {
            throw Failure(error, isConnected: false)
        }
        (self.channel, self.parts, self.unread) = connection
        var headers = HTTPHeaders(request.headers.map { ($0.name, $0.value) })
        headers.replaceOrAdd(name: "host", value: request.header("host") ?? "selfheal")
        headers.replaceOrAdd(name: "content-length", value: "\(request.body.count)")
        headers.replaceOrAdd(name: "connection", value: "close")
        let method = HTTPMethod(rawValue: request.method)
        let head = HTTPRequestHead(version: .http1_1, method: method, uri: request.target, headers: headers)
        self.channel.write(HTTPClientRequestPart.head(head), promise: nil)
        self.channel.write(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: request.body))), promise: nil)
        self.channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    deinit {
        self.channel.close(promise: nil)
    }

    /// Makes the pending and all further reads fail with this reason.
    package func abort(because reason: String) {
        self.channel.pipeline.fireErrorCaught(Failure(reason))
    }

    /// Waits for the status and the headers, whose names are in lowercase.
    package func head() async throws(Failure) -> (status: Int, headers: [HTTPHeader]) {
        guard case .head(let head) = try await self.next() else {
            throw Failure("the response has no head")
        }
        return (Int(head.status.code), head.headers.map { HTTPHeader($0.name.lowercased(), $0.value) })
    }

    /// Reads the whole body.
    package func body() async throws(Failure) -> [UInt8] {
        var bytes: [UInt8] = []
        while case .body(let buffer) = try await self.next() {
            bytes += buffer.readableBytesView
            guard bytes.count <= Self.bodyBytes else {
                throw Failure("the response exceeds the limit of \(Self.bodyBytes) bytes")
            }
        }
        return bytes
    }

    /// Returns one or more complete lines with their line breaks, or `nil` at the end of the body.
    package func lines() async throws(Failure) -> [UInt8]? {
        var bytes = self.rest.withLock { $0 }
        while case .body(let buffer) = try await self.next() {
            let piece = buffer.readableBytesView
            if let end = piece.lastIndex(of: UInt8(ascii: "\n")) {
                self.rest.withLock { $0 = Array(piece.suffix(piece.endIndex - end - 1)) }
                return bytes + piece[...end]
            }
            bytes += piece
            guard bytes.count <= Self.bodyBytes else {
                throw Failure("a line of the response exceeds the limit of \(Self.bodyBytes) bytes")
            }
        }
        return nil
    }

    private func next() async throws(Failure) -> HTTPClientResponsePart {
        do {
            for try await part in self.parts {
                if case .body(let buffer) = part,
                    self.unread.bytes.subtract(buffer.readableBytes, ordering: .relaxed).oldValue > Self.unreadBytes
                {
                    self.channel.read()
                }
                return part
            }
        } catch {
            throw Failure(error, isConnected: true)
        }
        throw Failure("the request was cancelled")
    }
}

/// Passes the parts of a response to their reader, and stops reading from the socket while the reader is behind.
private final class ResponseHandler: ChannelDuplexHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundIn = HTTPClientRequestPart

    private let inbox: HTTPCall.Parts.Continuation
    private let unread: HTTPCall.Unread

    init(inbox: HTTPCall.Parts.Continuation, unread: HTTPCall.Unread) {
        self.inbox = inbox
        self.unread = unread
    }

    private var isPaused: Bool {
        self.unread.bytes.load(ordering: .relaxed) > HTTPCall.unreadBytes
    }

    func read(context: ChannelHandlerContext) {
        if !self.isPaused {
            context.read()
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let part = Self.unwrapInboundIn(data)
        if case .body(let buffer) = part {
            self.unread.bytes.add(buffer.readableBytes, ordering: .relaxed)
        }
        self.inbox.yield(part)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent, !self.isPaused {
            self.errorCaught(context: context, error: HTTPCall.Failure("it stopped responding"))
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let isCutOff = error as? HTTPParserError == .invalidEOFState
        self.inbox.finish(throwing: isCutOff ? HTTPCall.Failure("it closed the connection") : error)
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.inbox.finish(throwing: HTTPCall.Failure("it closed the connection"))
    }
}
