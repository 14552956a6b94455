// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlSocket
import Foundation
import Testing

/// A directory for one test's control socket, removed on deinitialization.
final class TemporarySocket: Sendable {
    let directory: String

    init(inside subfolder: String = "") throws {
        self.directory = "/tmp/selfheal-control-\(UUID().uuidString)"
        try FileManager.default.createDirectory(
            atPath: self.directory + subfolder,
            withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700]
        )
        self.path = "\(self.directory)\(subfolder)/control.sock"
    }

    let path: String

    deinit {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    /// Starts a server that echoes each request.
    func startEcho(limits: ControlLimits = .patient) throws -> ControlServer {
        try self.start(limits: limits) { request, _ in .single(request.body) }
    }

    func start(
        limits: ControlLimits = .patient,
        handler: @escaping ControlServer.Handler
    ) throws -> ControlServer {
        try ControlServer.start(path: self.path, limits: limits, handler: handler)
    }
}

/// A timeout that only a failing test reaches.
let timeLimit = Duration.seconds(60)

extension ControlLimits {
    /// Limits that are generous enough for a busy machine.
    static var patient: ControlLimits {
        var limits = ControlLimits()
        limits.requestTime = timeLimit
        limits.replyTime = timeLimit
        return limits
    }
}

/// A client that can violate the protocol.
final class RawClient {
    private let descriptor: Int32

    init(_ path: String) throws {
        self.descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
        let result = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(self.descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        try #require(result == 0)
    }

    deinit {
        close(self.descriptor)
    }

    func send(_ bytes: [UInt8]) {
        _ = Glibc.send(self.descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL))
    }

    /// Blocks until the server closes the connection, and returns everything it sent.
    func readToEnd() async -> [UInt8] {
        let descriptor = self.descriptor
        return await withCheckedContinuation { continuation in
            Thread.detachNewThread {
                var all: [UInt8] = []
                var piece = [UInt8](repeating: 0, count: 4096)
                while case let count = recv(descriptor, &piece, piece.count, 0), count > 0 {
                    all += piece[..<count]
                }
                continuation.resume(returning: all)
            }
        }
    }
}

/// Returns the error that the body threw, if any.
func controlError(_ body: () async throws -> Void) async -> ControlError? {
    do {
        try await body()
        return nil
    } catch {
        return error as? ControlError
    }
}
