// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc
internal import Synchronization
import SystemIO

/// Loads known-hosts files, and caches each until it changes.
final class KnownHostsCache: Sendable {
    /// The maximum number of cached files.
    ///
    /// The cache is cleared when it is full.
    private static let fileLimit = 16
    private static let byteLimit = 16 * 1_024 * 1_024

    private struct FileStamp: Hashable {
        let device: UInt
        let inode: UInt
        let size: Int
        let seconds: Int
        let nanoseconds: Int
    }

    private let files = Mutex<[String: (FileStamp, KnownHosts)]>([:])

    /// Returns the host's own pinned keys together with those from its known-hosts file.
    func pins(for host: SSHHost) throws(SSHError) -> HostKeyPins {
        var pins = HostKeyPins(accepted: host.hostKeys)
        guard let path = host.knownHosts else { return pins }
        let file = try self.file(path, for: host)
        let found: HostKeyPins
        do {
            found = try file.pins(for: host.address, port: host.port)
        } catch {
            throw Self.unusable(path, host, "is invalid on line \(error.line): \(error.message)")
        }
        pins.accepted += found.accepted
        pins.revoked = found.revoked
        pins.authorities = found.authorities
        guard pins.accepted.isEmpty, pins.authorities.isEmpty, !host.isKeyScan else { return pins }
        let wanted = host.port == 22 ? host.address : "[\(host.address)]:\(host.port)"
        throw SSHError(
            .unknownHostKey,
            "no host key is known for \(host.label): '\(path)' has no line for '\(wanted)'; verify the key "
                + "on the host's console and add it"
        )
    }

    private func file(_ path: String, for host: SSHHost) throws(SSHError) -> KnownHosts {
        let descriptor = OwnedDescriptor(number: unsafe open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY))
        guard descriptor.number >= 0 else {
            throw Self.unusable(path, host, "cannot be opened: \(unsafe String(cString: strerror(errno)))")
        }
        var status = stat()
        guard unsafe fstat(descriptor.number, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw Self.unusable(path, host, "is not a file")
        }
        guard status.st_mode & 0o002 == 0 else {
            throw Self.unusable(path, host, "is writable by all users; run 'chmod o-w \(path)'")
        }
        let imprint = FileStamp(
            device: UInt(status.st_dev),
            inode: UInt(status.st_ino),
            size: Int(status.st_size),
            seconds: status.st_mtim.tv_sec,
            nanoseconds: status.st_mtim.tv_nsec
        )
        if let (known, file) = self.files.withLock({ $0[path] }), known == imprint {
            return file
        }
        let text = try Self.read(descriptor, path, host)
        let file: KnownHosts
        do {
            file = try KnownHosts(text)
        } catch {
            throw Self.unusable(path, host, "is invalid on line \(error.line): \(error.message)")
        }
        self.files.withLock { files in
            if files.count >= Self.fileLimit {
                files.removeAll()
            }
            files[path] = (imprint, file)
        }
        return file
    }

    private static func read(
        _ file: borrowing OwnedDescriptor,
        _ path: String,
        _ host: SSHHost
    ) throws(SSHError) -> [UInt8] {
        var text: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: 65_536)
        while text.count <= Self.byteLimit {
            let count = unsafe piece.withUnsafeMutableBytes { bytes in
                unsafe Glibc.read(file.number, bytes.baseAddress, bytes.count)
            }
            guard count >= 0 else {
                throw Self.unusable(path, host, "cannot be read: \(unsafe String(cString: strerror(errno)))")
            }
            guard count > 0 else { return text }
            text += piece.prefix(count)
        }
        throw Self.unusable(path, host, "has more than \(Self.byteLimit) bytes")
    }

    private static func unusable(_ path: String, _ host: SSHHost, _ what: String) -> SSHError {
        SSHError(
            .knownHostsUnusable,
            "the known-hosts file '\(path)' for \(host.label) \(what), so nothing was sent; check 'known_hosts', or pin the hosts' keys with 'selfheal inventory scan-keys'"
        )
    }
}
