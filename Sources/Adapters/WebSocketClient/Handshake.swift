// Selfheal
// SPDX-License-Identifier: Apache-2.0

import NIOCore

/// Exchanges one HTTP request and response head, and then passes all bytes through.
///
/// The handlers after it see the channel become active only when the response has been accepted.
final class Handshake: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundOut = ByteBuffer
    /// Returns the problem with a response, whose headers have lowercase names.
    typealias Check = (_ status: Int, _ headers: [String: String]) -> String?

    private static let headLimit = 16 << 10
    private static let headEnd = Array("\r\n\r\n".utf8)

    private let request: [String]
    private let check: Check
    private var received: [UInt8] = []
    private var isDone = false

    init(_ request: [String], check: @escaping Check) {
        self.request = request
        self.check = check
    }

    func channelActive(context: ChannelHandlerContext) {
        let head = ByteBuffer(string: self.request.joined(separator: "\r\n") + "\r\n\r\n")
        context.writeAndFlush(Self.wrapOutboundOut(head), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !self.isDone else {
            context.fireChannelRead(data)
            return
        }
        self.received += Self.unwrapInboundIn(data).readableBytesView
        guard let end = self.received.firstRange(of: Self.headEnd) else {
            if self.received.count > Self.headLimit {
                context.fireErrorCaught(WebSocketError("the response to the handshake is too long"))
            }
            return
        }
        let lines = String(decoding: self.received[..<end.lowerBound], as: UTF8.self).split(whereSeparator: \.isNewline)
        var headers: [String: String] = [:]
        for line in lines.dropFirst() {
            let name = line.prefix { $0 != ":" }
            headers[name.lowercased()] = line.dropFirst(name.count + 1).filter { !$0.isWhitespace }
        }
        let status = lines.first?.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0
        if let problem = self.check(status, headers) {
            context.fireErrorCaught(WebSocketError(problem))
            return
        }
        let rest = ByteBuffer(bytes: self.received[end.upperBound...])
        (self.isDone, self.received) = (true, [])
        context.fireChannelActive()
        if rest.readableBytes > 0 {
            context.fireChannelRead(Self.wrapInboundOut(rest))
        }
    }
}
