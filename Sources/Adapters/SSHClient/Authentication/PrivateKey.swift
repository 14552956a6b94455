// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibssh
import RunVocabulary

/// A private key held by libssh.
///
/// It is `@unchecked Sendable` because libssh keys are immutable after import and only forbid concurrent use. The key
/// is created on one thread, published through a lock, and then read only by the driver's thread.
@safe final class PrivateKey: @unchecked Sendable {
    let pointer: ssh_key

    /// Imports a key from a file's contents, followed by a zero byte.
    ///
    /// Fails if it is not a key or the passphrase is wrong.
    init?(_ text: [UInt8], _ passphrase: SSHPassphrase?) {
        LibraryGate.enter()
        defer { LibraryGate.leave() }
        var key: ssh_key?
        let status = unsafe text.withUnsafeBufferPointer { bytes in
            let start = unsafe UnsafeRawPointer(bytes.baseAddress)?.assumingMemoryBound(to: CChar.self)
            // Without our callback, OpenSSL would prompt for the passphrase on the terminal and block.
            return unsafe ssh_pki_import_privkey_base64(
                start,
                passphrase?.text,
                { _, _, _, _, _, _ in -1 },
                nil,
                &key
            )
        }
        guard status == SSH_OK, let key = unsafe key else { return nil }
        unsafe self.pointer = key
    }

    /// Returns the cipher of a key in OpenSSH's format, unless libssh can read it; the others crash the library.
    static func unreadableCipher(of text: [UInt8]) -> String? {
        let lines = text.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
        let body = lines.drop { !$0.contains("BEGIN OPENSSH PRIVATE KEY".utf8) }.dropFirst().joined()
        // The cipher's name follows a fixed text and its own length, and ends before anything secret.
        let header = Base64.bytes(String(decoding: body.prefix(68), as: UTF8.self)) ?? []
        let magic = Array("openssh-key-v1\0\0\0\0".utf8)
        guard header.count > magic.count, header.starts(with: magic) else { return nil }
        let name = String(decoding: header.dropFirst(magic.count + 1).prefix(Int(header[magic.count])), as: UTF8.self)
        return name == "none" || name.hasSuffix("-ctr") || name.hasSuffix("-cbc") ? nil : name.printable
    }

    /// Makes libssh offer the certificate in place of the public key; call it before the key is shared.
    func attach(_ certificate: SSHCertificate) -> Bool {
        LibraryGate.enter()
        defer { LibraryGate.leave() }
        var imported: ssh_key?
        defer { unsafe ssh_key_free(imported) }
        let type = unsafe ssh_key_type_from_name(certificate.type)
        guard unsafe ssh_pki_import_cert_base64(Base64.text(certificate.blob), type, &imported) == SSH_OK else {
            return false
        }
        return unsafe ssh_pki_copy_cert_to_privkey(imported, self.pointer) == SSH_OK
    }

    deinit {
        LibraryGate.ifOpen { unsafe ssh_key_free(self.pointer) }
    }
}
