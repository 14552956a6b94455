// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc
import RunVocabulary
internal import Synchronization
import SystemIO

/// Loads private keys, and caches each until its file changes.
///
/// The cache matters for keys with a passphrase, whose decryption is deliberately slow.
final class PrivateKeyCache: Sendable {
    /// The maximum number of cached keys.
    ///
    /// The cache is cleared when it is full.
    private static let keyLimit = 64
    /// The maximum size of a key file.
    private static let byteLimit = 64 * 1_024

    /// The file's metadata when its key was read.
    private struct FileStamp: Hashable {
        let device: UInt
        let inode: UInt
        let size: Int
        let seconds: Int
        let nanoseconds: Int
        var certificate: SSHCertificate?
    }

    private let cache = Mutex<[SSHIdentity: (FileStamp, [PrivateKey])]>([:])

    /// Returns the key with its certificate, if there is one, and then the key alone.
    func keys(
        for host: SSHHost,
        _ path: String,
        _ passphrase: SSHPassphrase?,
        _ certificate: SSHCertificate?
    ) throws(SSHError) -> [PrivateKey] {
        let file = OwnedDescriptor(number: unsafe open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY))
        guard file.number >= 0 else {
            let reason = unsafe String(cString: strerror(errno))
            let remedy = "check 'identity_file', or create the key with 'ssh-keygen'"
            throw Self.unreadable(path, host, "cannot be opened: \(reason); \(remedy)")
        }
        var imprint = try self.inspect(file, path, host)
        imprint.certificate = certificate
        if let (known, key) = self.cache.withLock({ $0[host.identity] }), known == imprint {
            return key
        }
        let key = try self.read(file, path, passphrase, certificate, host)
        self.cache.withLock { keys in
            if keys.count >= Self.keyLimit {
                keys.removeAll()
            }
            keys[host.identity] = (imprint, key)
        }
        return key
    }

    private func inspect(
        _ file: borrowing OwnedDescriptor,
        _ path: String,
        _ host: SSHHost
    ) throws(SSHError) -> FileStamp {
        var status = stat()
        guard unsafe fstat(file.number, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw Self.unreadable(path, host, "is not a file")
        }
        // Apply OpenSSH's permission check, but also refuse a world-readable key regardless of its owner.
        let isExposed = status.st_uid == geteuid() ? status.st_mode & 0o077 != 0 : status.st_mode & 0o007 != 0
        guard !isExposed else {
            throw Self.unreadable(path, host, "is readable by other users; run 'chmod 600 \(path)'")
        }
        return FileStamp(
            device: UInt(status.st_dev),
            inode: UInt(status.st_ino),
            size: Int(status.st_size),
            seconds: status.st_mtim.tv_sec,
            nanoseconds: status.st_mtim.tv_nsec
        )
    }

    private func read(
        _ file: borrowing OwnedDescriptor,
        _ path: String,
        _ passphrase: SSHPassphrase?,
        _ certificate: SSHCertificate?,
        _ host: SSHHost
    ) throws(SSHError) -> [PrivateKey] {
        // One extra byte detects an oversized file, and another terminates the text.
        var text = [UInt8](repeating: 0, count: Self.byteLimit + 2)
        defer {
            unsafe text.withUnsafeMutableBytes { bytes in
                if let start = bytes.baseAddress {
                    unsafe explicit_bzero(start, bytes.count)
                }
            }
        }
        var length = 0
        while length <= Self.byteLimit {
            let wanted = Self.byteLimit + 1 - length
            let count = unsafe text.withUnsafeMutableBytes { bytes in
                unsafe Glibc.read(file.number, bytes.baseAddress.map { unsafe $0 + length }, wanted)
            }
            guard count >= 0 else {
                let reason = unsafe String(cString: strerror(errno))
                throw Self.unreadable(path, host, "cannot be read: \(reason)")
            }
            guard count > 0 else { break }
            length += count
        }
        guard length <= Self.byteLimit else {
            throw Self.unreadable(path, host, "is larger than \(Self.byteLimit) bytes, so it is not a key")
        }
        if let cipher = PrivateKey.unreadableCipher(of: text) {
            let command = "ssh-keygen -p -Z aes256-ctr -f \(ShellWords.quote(path))"
            throw Self.unreadable(
                path,
                host,
                "is encrypted with \(cipher), which libssh cannot read; convert it: \(command)"
            )
        }
        guard let key = PrivateKey(text, passphrase) else {
            let hint =
                passphrase == nil
                ? "if it has a passphrase, configure it" : "check the passphrase"
            throw Self.unreadable(path, host, "is not a private key in OpenSSH or PEM format; \(hint)")
        }
        guard let certificate, let certified = PrivateKey(text, passphrase), certified.attach(certificate) else {
            return [key]
        }
        return [certified, key]
    }

    private static func unreadable(_ path: String, _ host: SSHHost, _ what: String) -> SSHError {
        SSHError(.keyFileUnreadable, "the key file '\(path)' for \(host.label) \(what)")
    }
}
