// Selfheal
// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOHTTP1

/// Enforces the limits that the library lacks: the body size, and the request, response and idle timeouts.
///
/// ```
///     idle ──first byte──▶ reading ──whole──▶ answering ──sent──▶ idle …
///                             │ wrong, late, too long   │ the last one
///                             └────────▶ leaving ◀──────┘
/// ```
///
/// Only complete requests are forwarded, because later handlers could mistake a closed connection for the end of the
/// body. An ambiguous request is rejected and its connection is closed. NIO's pipelining handler in front of this one
/// delivers requests one at a time.
final class ConnectionGuard: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    private enum Phase {
        case idle
        /// A request head is partly received.
        case readingHead
        /// The head timed out.
        ///
        /// The pipelining handler in front of us is notified first.
        case lateHead
        case reading(HTTPRequestHead, body: ByteBuffer)
        case answering
        /// The output is closed and the client has a moment to read.
        ///
        /// Closing fully while it still sends could discard the response.
        case leaving
    }

    private let limits: HTTPLimits
    private let hooks: HTTPHooks
    /// The body limit of the current request.
    private var bodyLimit = 0
    private let connections: OpenConnections
    private var phase = Phase.idle
    /// Whether the current response is the last one on this connection.
    private var isLast = false
    /// The number of responses that are not fully written.
    private var unsent = 0
    /// Whether the client has closed its sending side.
    ///
    /// It may still be waiting for a response.
    private var hasEnded = false
    private var deadline: Scheduled<Void>?

    init(_ limits: HTTPLimits, _ hooks: HTTPHooks, _ connections: OpenConnections) {
        self.hooks = hooks
        self.limits = limits
        self.connections = connections
    }

    // MARK: The connection

    func handlerAdded(context: ChannelHandlerContext) {
        self.connections.rests(context.channel)
        self.wait(self.limits.idleTime, context)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.deadline?.cancel()
        self.deadline = nil
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed? = event as? ChannelEvent {
            self.hasEnded = true
            if case .answering = self.phase {
                self.isLast = true
            } else if self.unsent > 0 {
                self.phase = .leaving
            } else {
                context.close(promise: nil)
            }
        }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A disconnect in the middle of a request is also an error, but there is no client left to respond to.
        guard context.channel.isActive else {
            return
        }
        switch (self.phase, error) {
        case (.leaving, _): break
        case (.lateHead, _): self.refuseAsLate(context)
        case (_, HTTPParserError.headerOverflow):
            self.refuse(
                431,
                "the request headers exceed the limit of \(self.limits.headBytes) bytes or "
                    + "\(self.limits.headers) headers",
                context
            )
        // More input after a parse error, which is reported separately and in order.
        case (_, is ByteToMessageDecoderError): break
        case (_, is HTTPParserError): self.refuse(400, "this is not a valid HTTP/1.1 request", context)
        default: context.close(promise: nil)
        }
    }

    // MARK: Requests

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch (self.phase, Self.unwrapInboundIn(data)) {
        case (.idle, .head(let head)), (.readingHead, .head(let head)): self.begin(head, context)
        case (.reading(let head, var body), .body(var piece)):
            if let (status, message) = self.complaint(head, bodyBytes: body.readableBytes + piece.readableBytes) {
                self.refuse(status, message, context)
                return
            }
            // Keep the buffer uniquely referenced, so that it is not copied for each chunk.
            self.phase = .leaving
            body.writeBuffer(&piece)
            self.phase = .reading(head, body: body)
        case (.reading(let head, let body), .end):
            self.phase = .answering
            self.connections.works(context.channel)
            // The handler has no deadline, but a client that does not read its responses keeps one.
            if self.unsent == 0 {
                self.deadline?.cancel()
            } else {
                self.wait(self.limits.answerTime, context)
            }
            context.fireChannelRead(Self.wrapInboundOut(.head(head)))
            if body.readableBytes > 0 {
                context.fireChannelRead(Self.wrapInboundOut(.body(body)))
            }
            context.fireChannelRead(Self.wrapInboundOut(.end(nil)))
        // Discard the rest of a refused request.
        case (.leaving, _): break
        case (.idle, _), (.readingHead, _), (.lateHead, _), (.reading, _), (.answering, _): context.close(promise: nil)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if case .idle = self.phase {
            // Data arrived, but not a complete head.
            self.phase = .readingHead
            self.wait(self.limits.requestTime, context)
        }
        context.fireChannelReadComplete()
    }

    private func begin(_ head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        if case .idle = self.phase {
            self.wait(self.limits.requestTime, context)
        }
        self.phase = .reading(head, body: ByteBuffer())
        self.isLast = !head.isKeepAlive || head.version != .http1_1 || head.headers.contains(name: "upgrade")
        let length = head.headers["content-length"].first.flatMap { Int($0) } ?? 0
        self.bodyLimit = self.limits.bodyBytes
        if let (status, message) = self.complaint(head) ?? self.complaint(head, bodyBytes: length) {
            self.refuse(status, message, context)
        } else if head.headers["expect"].contains(where: { $0.lowercased() == "100-continue" }) {
            let goAhead = HTTPResponseHead(version: .http1_1, status: .continue)
            context.writeAndFlush(Self.wrapOutboundOut(.head(goAhead)), promise: nil)
        }
    }

    /// The refusal of a body of this size, or `nil` if the usual limit or the server's owner allows it.
    private func complaint(_ head: HTTPRequestHead, bodyBytes count: Int) -> (status: Int, message: String)? {
        guard count > self.bodyLimit else {
            return nil
        }
        switch self.hooks.largeBody(HTTPRequest(head)) {
        case .allow(let bytes): self.bodyLimit = bytes
        case .refuse(let answer): return (answer.status, answer.line)
        case nil: break
        }
        return count > self.bodyLimit ? (413, "the body has \(count) bytes; the limit is \(self.bodyLimit)") : nil
    }

    /// Validates a parsed request head, and returns the refusal if it is invalid.
    private func complaint(_ head: HTTPRequestHead) -> (status: Int, message: String)? {
        if ![HTTPVersion.http1_0, .http1_1].contains(head.version) {
            return (400, "a request must begin with METHOD /path HTTP/1.1")
        }
        if head.uri.utf8.count > self.limits.pathBytes {
            return (414, "the path exceeds the limit of \(self.limits.pathBytes) bytes")
        }
        if !head.uri.hasPrefix("/") || !head.uri.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) {
            return (400, "the path must begin with '/' and contain no spaces or control characters")
        }
        let hosts = head.headers["host"].count
        if hosts > 1 || hosts == 0 && head.version == .http1_1 {
            return (400, "a request must have exactly one 'Host' header")
        }
        if head.headers["content-length"].count > 1 {
            return (400, "a request may have only one 'Content-Length' header")
        }
        if head.headers.contains(where: { !$0.value.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F || $0 == 9 } }) {
            return (400, "a request header contains a control character")
        }
        return nil
    }

    // MARK: Responses

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard case .answering = self.phase else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        switch Self.unwrapOutboundIn(data) {
        case .head(var head):
            self.wait(self.limits.answerTime, context)
            if self.isLast {
                head.headers.replaceOrAdd(name: "Connection", value: "close")
            }
            context.write(Self.wrapOutboundOut(.head(head)), promise: promise)
        case .body:
            // A stream gets the time again for each part. Its writer pauses while the client does not read.
            self.wait(self.limits.answerTime, context)
            context.write(data, promise: promise)
        case .end:
            // The write may synchronously deliver the next request.
            self.phase = self.isLast ? .leaving : .idle
            self.finish(promise, context)
        }
    }

    private func finish(_ promise: EventLoopPromise<Void>?, _ context: ChannelHandlerContext) {
        self.unsent += 1
        let sent = promise ?? context.eventLoop.makePromise()
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        sent.futureResult.whenSuccess { bound.value.0.sent(bound.value.1) }
        context.writeAndFlush(Self.wrapOutboundOut(.end(nil)), promise: sent)
    }

    private func sent(_ context: ChannelHandlerContext) {
        self.unsent -= 1
        guard self.unsent == 0 else {
            return
        }
        switch self.phase {
        case .leaving: self.leave(context)
        case .idle:
            self.connections.rests(context.channel)
            self.wait(self.limits.idleTime, context)
        case .answering: self.deadline?.cancel()
        // These phases have their own deadlines.
        case .readingHead, .lateHead, .reading: break
        }
    }

    private func refuse(_ status: Int, _ message: String, _ context: ChannelHandlerContext) {
        let request: HTTPRequest? = if case .reading(let head, _) = self.phase { HTTPRequest(head) } else { nil }
        self.hooks.refused(request, HTTPAnswer(status, message))
        let plain = HTTPAnswer(status, message + "\n")
        let answer = request.map { self.hooks.format($0, plain) } ?? plain
        self.phase = .leaving
        self.wait(self.limits.answerTime, context)
        let body = ByteBuffer(bytes: answer.body)
        let headers: HTTPHeaders = [
            "Content-Type": answer.contentType,
            "Content-Length": "\(body.readableBytes)",
            "Connection": "close",
        ]
        let head = HTTPResponseHead(version: .http1_1, status: .init(statusCode: status), headers: headers)
        context.write(Self.wrapOutboundOut(.head(head)), promise: nil)
        context.write(Self.wrapOutboundOut(.body(.byteBuffer(body))), promise: nil)
        self.finish(nil, context)
    }

    private func leave(_ context: ChannelHandlerContext) {
        self.wait(self.limits.lingerTime, context)
        context.close(mode: self.hasEnded ? .all : .output, promise: nil)
    }

    // MARK: Time

    private func wait(_ time: Duration, _ context: ChannelHandlerContext) {
        self.deadline?.cancel()
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        self.deadline = context.eventLoop.scheduleTask(in: TimeAmount(time)) { bound.value.0.late(bound.value.1) }
    }

    private func late(_ context: ChannelHandlerContext) {
        switch self.phase {
        case .readingHead:
            self.phase = .lateHead
            context.pipeline.fireErrorCaught(HTTPParserError.unknown)
        case .reading: self.refuseAsLate(context)
        case .idle, .lateHead, .answering, .leaving: context.close(promise: nil)
        }
    }

    private func refuseAsLate(_ context: ChannelHandlerContext) {
        self.refuse(408, "the request took longer than \(self.limits.requestTime.components.seconds) seconds", context)
    }
}

extension HTTPRequest {
    /// The request without its body.
    fileprivate init(_ head: HTTPRequestHead) {
        self.init(
            method: head.method.rawValue,
            path: String(head.uri.prefix { $0 != "?" }),
            headers: head.headers.map { HTTPHeader($0.name.lowercased(), $0.value) }
        )
    }
}
