// Selfheal
// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOWebSocket

/// Passes messages to the reader, answers pings, and closes a connection that has gone silent.
final class FrameHandler: ChannelInboundHandler {
    typealias InboundIn = WebSocketFrame
    typealias OutboundOut = WebSocketFrame

    private let inbox: AsyncThrowingStream<[UInt8], any Error>.Continuation
    private let pingInterval: TimeAmount
    private var timer: RepeatedTask?
    private var isOpen = false
    /// Whether a frame has arrived since the last ping.
    private var isAlive = true

    init(inbox: AsyncThrowingStream<[UInt8], any Error>.Continuation, pingInterval: TimeAmount) {
        self.inbox = inbox
        self.pingInterval = pingInterval
    }

    /// Starts the timer before the connection opens, so that it also limits the handshakes.
    func handlerAdded(context: ChannelHandlerContext) {
        let bound = NIOLoopBound((handler: self, context: context), eventLoop: context.eventLoop)
        self.timer = context.eventLoop.scheduleRepeatedTask(initialDelay: self.pingInterval, delay: self.pingInterval) {
            _ in
            bound.value.handler.ping(bound.value.context)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.timer?.cancel()
        self.timer = nil
    }

    func channelActive(context: ChannelHandlerContext) {
        (self.isOpen, self.isAlive) = (true, true)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = Self.unwrapInboundIn(data)
        self.isAlive = true
        switch frame.opcode {
        case .text:
            if case .dropped = self.inbox.yield(Array(frame.unmaskedData.readableBytesView)) {
                self.fail(context, "too many messages are unread")
            }
        case .ping: self.send(.pong, frame.unmaskedData, context)
        case .connectionClose: self.fail(context, "the server closed the connection")
        default: break
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        self.fail(context, WebSocketError(error).message)
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.inbox.finish(throwing: WebSocketError("the connection was closed"))
    }

    private func ping(_ context: ChannelHandlerContext) {
        // A channel that is still connecting has its own timeout.
        guard context.channel.isActive else { return }
        guard self.isAlive else {
            return self.fail(context, self.isOpen ? "the server did not answer a ping" : "the handshake timed out")
        }
        self.isAlive = false
        if self.isOpen {
            self.send(.ping, ByteBuffer(), context)
        }
    }

    private func send(_ opcode: WebSocketOpcode, _ data: ByteBuffer, _ context: ChannelHandlerContext) {
        let frame = WebSocketFrame(fin: true, opcode: opcode, maskKey: .random(), data: data)
        context.writeAndFlush(Self.wrapOutboundOut(frame), promise: nil)
    }

    private func fail(_ context: ChannelHandlerContext, _ reason: String) {
        self.inbox.finish(throwing: WebSocketError(reason))
        context.close(promise: nil)
    }
}
