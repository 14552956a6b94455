// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationEssentials
import NIOCore
import NIOPosix
import NIOSSL
import NIOWebSocket
import RunVocabulary

/// The reason why a WebSocket could not be opened or has closed, without the secrets of its URL.
package struct WebSocketError: Error, Hashable, Sendable {
    package let message: String

    package init(_ message: String) {
        self.message = message
    }

    init(_ error: any Error) {
        self = error as? WebSocketError ?? WebSocketError("\(error)")
    }
}

/// A client connection that exchanges text messages (RFC 6455).
///
/// The system's libcurl may lack WebSockets, so this uses NIO.
package struct WebSocket: Sendable {
    package typealias Messages = AsyncThrowingStream<[UInt8], any Error>

    package struct Options: Sendable {
        /// A PEM file of certificate authorities to trust instead of the system's.
        package var trustedAuthorities: String?
        /// The URL of an HTTP proxy, or an empty text for none; by default the environment decides.
        package var proxy: String?
        /// The time between pings, and for each answer; a connection that misses one is closed.
        package var pingInterval = Duration.seconds(10)

        package init() {}
    }

    private static let messageLimit = 1 << 20
    private static let fragmentLimit = 1_024
    /// The most unread messages; one more closes the connection.
    private static let queueLimit = 256
    private static let acceptSuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

    /// The messages, which end with a ``WebSocketError`` when the connection closes.
    package let messages: Messages
    private let channel: any Channel

    /// Connects to a `ws:` or `wss:` URL; a failed handshake is reported through ``messages``.
    package init(to url: String, options: Options) async throws(WebSocketError) {
        guard let server = Address(url), ["ws", "wss"].contains(server.scheme) else {
            throw WebSocketError("the address is not a WebSocket URL")
        }
        let proxy = try server.proxy(configured: options.proxy, environment: ProcessInfo.processInfo.environment)
        do {
            let tls = server.scheme == "wss" ? try Self.tls(options) : nil
            let interval = TimeAmount(options.pingInterval)
            let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            let peer = proxy ?? server
            // The initializer runs once for each address that is tried, so each attempt has its own stream.
            (self.channel, self.messages) = try await bootstrap.connect(host: peer.host, port: peer.port) { channel in
                channel.eventLoop.makeCompletedFuture { () throws -> (any Channel, Messages) in
                    let (messages, inbox) = Messages.makeStream(bufferingPolicy: .bufferingOldest(Self.queueLimit))
                    let pipeline = channel.pipeline.syncOperations
                    if let proxy {
                        try pipeline.addHandler(Self.tunnel(to: server, through: proxy))
                    }
                    if let tls {
                        // An IP address is not sent as a server name, and is verified against the socket's address.
                        let isName = (try? SocketAddress(ipAddress: server.host, port: server.port)) == nil
                        try pipeline.addHandler(
                            NIOSSLClientHandler(context: tls, serverHostname: isName ? server.host : nil)
                        )
                    }
                    try pipeline.addHandlers([
                        Self.upgrade(server), WebSocketFrameEncoder(),
                        ByteToMessageHandler(WebSocketFrameDecoder(maxFrameSize: Self.messageLimit)),
                        NIOWebSocketFrameAggregator(
                            minNonFinalFragmentSize: 0,
                            maxAccumulatedFrameCount: Self.fragmentLimit,
                            maxAccumulatedFrameSize: Self.messageLimit
                        ),
                        FrameHandler(inbox: inbox, pingInterval: interval),
                    ])
                    return (channel, messages)
                }
            }
        } catch {
            throw WebSocketError("cannot connect to \((proxy ?? server).authority): \(error)")
        }
    }

    package func send(_ text: String) async throws(WebSocketError) {
        do {
            let frame = WebSocketFrame(fin: true, opcode: .text, maskKey: .random(), data: ByteBuffer(string: text))
            try await self.channel.writeAndFlush(frame)
        } catch {
            throw WebSocketError(error)
        }
    }

    /// Sends a close frame, and closes the connection without waiting for the answer.
    package func close() {
        let frame = WebSocketFrame(
            fin: true,
            opcode: .connectionClose,
            maskKey: .random(),
            data: ByteBuffer(integer: UInt16(1_000))
        )
        self.channel.writeAndFlush(frame, promise: nil)
        self.channel.close(promise: nil)
    }

    private static func tls(_ options: Options) throws -> NIOSSLContext {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.certificateVerification = .fullVerification
        if let file = options.trustedAuthorities {
            configuration.trustRoots = .file(file)
        }
        return try NIOSSLContext(configuration: configuration)
    }

    private static func tunnel(to server: Address, through proxy: Address) -> Handshake {
        let login = proxy.login.map { ["Proxy-Authorization: Basic \(Base64.text(Array($0.utf8)))"] } ?? []
        return Handshake(["CONNECT \(server.authority) HTTP/1.1", "Host: \(server.authority)"] + login) { status, _ in
            (200..<300).contains(status) ? nil : "the proxy answered \(status) to a tunnel to \(server.authority)"
        }
    }

    private static func upgrade(_ server: Address) -> Handshake {
        let key = Base64.text((0..<16).map { _ in UInt8.random(in: .min ... .max) })
        let accept = Base64.text(Array(Insecure.SHA1.hash(data: Array((key + self.acceptSuffix).utf8))))
        let request = [
            "GET \(server.target) HTTP/1.1", "Host: \(server.hostHeader)", "Connection: Upgrade", "Upgrade: websocket",
            "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: \(key)",
        ]
        return Handshake(request) { status, headers in
            status == 101 && headers["sec-websocket-accept"] == accept
                ? nil : "\(server.authority) answered \(status) and did not accept the WebSocket"
        }
    }
}
