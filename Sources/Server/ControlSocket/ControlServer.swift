// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Dispatch
internal import Glibc
internal import Synchronization

/// One request, as its client sent it.
package struct ControlRequest: Hashable, Sendable {
    /// JSON text; this module does not look inside.
    package var body: [UInt8]

    package init(body: [UInt8]) {
        self.body = body
    }
}

package enum ControlReply: Sendable {
    case single([UInt8])
    /// A reply that is sent element by element, until the stream ends or the client disconnects.
    ///
    /// A slow client slows the reading of the stream. The producer handles the backlog through the buffering policy of
    /// its `AsyncStream`.
    case stream(AsyncStream<[UInt8]>)
}

/// The server side of the control socket.
///
/// All sockets are handled on one serial queue that never blocks, so a slow or stalled client costs only its
/// connection. Handlers run in their own tasks.
package final class ControlServer: Sendable {
    package typealias Handler = @Sendable (ControlRequest, ControlPeer) async -> ControlReply

    package let path: String
    private let listener: ControlListener

    private init(path: String, listener: ControlListener) {
        self.path = path
        self.listener = listener
    }

    deinit {
        self.listener.stop(grace: .zero)
    }

    /// Listens at a path, replacing any socket that a previous engine left there.
    ///
    /// Only the holder of the store's lock may call this, because it would also replace a running engine's socket.
    package static func start(
        path: String,
        limits: ControlLimits = ControlLimits(),
        handler: @escaping Handler
    ) throws(ControlError) -> ControlServer {
        try self.removeStale(path)
        let descriptor = try UnixSocket.make()
        do {
            try UnixSocket.listen(descriptor, at: path)
        } catch {
            close(descriptor)
            throw error
        }
        guard let listener = ControlListener(descriptor, limits: limits, handler: handler) else {
            close(descriptor)
            throw .system("cannot watch the socket", EMFILE)
        }
        listener.start()
        return ControlServer(path: path, listener: listener)
    }

    /// Removes the socket, waits up to `grace` for pending replies, then closes all connections and cancels their
    /// handlers.
    ///
    /// Returns when no further request can arrive.
    package func stop(grace: Duration = .seconds(2)) async {
        unsafe unlink(self.path)
        await withCheckedContinuation { continuation in
            self.listener.stop(grace: grace) { continuation.resume() }
        }
    }

    private static func removeStale(_ path: String) throws(ControlError) {
        var status = stat()
        guard unsafe lstat(path, &status) == 0 else {
            return
        }
        guard status.st_mode & S_IFMT == S_IFSOCK else {
            throw ControlError(
                .system,
                "cannot create the control socket: \(path) exists and is not a socket; move it away"
            )
        }
        unsafe unlink(path)
    }
}
