// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
internal import Synchronization

/// A port that reads Kafka requests and writes responses, with one thread per connection.
final class KafkaListener: Sendable {
    /// The maximum number of concurrent connections.
    ///
    /// Further ones are closed.
    private static let connectionLimit = 128
    /// Seconds for which a connection may be idle.
    private static let idleSeconds = 60
    /// The maximum request size in bytes.
    private static let requestLimit = 1 << 20

    private struct State {
        var connections: Set<Int32> = []
        var isStopped = false
    }

    private let descriptor: Int32
    private let state = Mutex(State())

    init(_ place: KafkaListenerAddress) throws(BrokerRegistry.Refusal) {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var yes: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
        let bound = place.withAddress { bind(descriptor, $0, $1) }
        guard bound == 0, listen(descriptor, 128) == 0 else {
            let reason = bound == nil ? "not an IPv4 address" : String(cString: strerror(errno))
            close(descriptor)
            throw BrokerRegistry.Refusal(description: "cannot listen on \(place.host):\(place.port): \(reason)")
        }
        self.descriptor = descriptor
    }

    deinit {
        close(self.descriptor)
    }

    /// Starts accepting connections.
    ///
    /// `respond` returns the body of the response, or `nil` to close the connection. It may block.
    func serve(_ respond: @escaping @Sendable (KafkaCall) -> [UInt8]?) {
        Thread.detachNewThread {
            while !self.state.withLock(\.isStopped) {
                let connection = accept(self.descriptor, nil, nil)
                guard connection >= 0 else {
                    guard errno == EINTR || errno == ECONNABORTED else {
                        return
                    }
                    continue
                }
                let isAdmitted = self.state.withLock { state in
                    !state.isStopped && state.connections.count < Self.connectionLimit
                        && state.connections.insert(connection).inserted
                }
                guard isAdmitted else {
                    close(connection)
                    continue
                }
                Thread.detachNewThread {
                    Self.serve(connection, respond)
                    self.state.withLock { _ = $0.connections.remove(connection) }
                    // A child process may have inherited the descriptor, and would keep the connection open.
                    shutdown(connection, Int32(SHUT_RDWR))
                    close(connection)
                }
            }
        }
    }

    /// Closes the port and every connection.
    func stop() {
        self.state.withLock { state in
            state.isStopped = true
            for connection in state.connections {
                shutdown(connection, Int32(SHUT_RDWR))
            }
        }
        shutdown(self.descriptor, Int32(SHUT_RDWR))
    }

    static func setTimeout(of descriptor: Int32, seconds: Int) {
        var timeout = timeval(tv_sec: seconds, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(descriptor, SOL_SOCKET, option, &timeout, socklen_t(MemoryLayout<timeval>.size))
        }
    }

    private static func serve(_ connection: Int32, _ respond: (KafkaCall) -> [UInt8]?) {
        Self.setTimeout(of: connection, seconds: Self.idleSeconds)
        while let head = Self.read(4, from: connection) {
            let length = head.reduce(0) { $0 << 8 | Int($1) }
            guard length <= Self.requestLimit, let bytes = Self.read(length, from: connection),
                let call = KafkaCall(bytes), let body = respond(call), Self.write(call.frame(body), to: connection)
            else {
                return
            }
        }
    }

    static func read(_ count: Int, from connection: Int32) -> [UInt8]? {
        guard count > 0 else {
            return []
        }
        var bytes = [UInt8](repeating: 0, count: count)
        let read = bytes.withUnsafeMutableBytes { recv(connection, $0.baseAddress, count, Int32(MSG_WAITALL)) }
        return read == count ? bytes : nil
    }

    static func write(_ bytes: [UInt8], to connection: Int32) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            let sent = rest.withUnsafeBytes { send(connection, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            guard sent > 0 else {
                return false
            }
            rest.removeFirst(sent)
        }
        return true
    }
}

extension KafkaListenerAddress {
    /// Calls `body` with the socket address, or returns `nil` if the host is not an IPv4 address.
    func withAddress(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32? {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = self.port.bigEndian
        guard inet_pton(AF_INET, self.host, &address.sin_addr) == 1 else {
            return nil
        }
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                body($0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
    }
}
