// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Converts the bytes of a `${file:PATH}` to its secret, for every reader of such a file.
package enum SecretFile {
    /// The lines that the user of a value accepts.
    package enum Extent: Sendable {
        /// For a password, a token or an address, where a second line is a mistake.
        case oneLine
        /// For a value that may be a key or a certificate.
        case anyLines
    }

    package struct Problem: Error {
        /// A clause such as "it is not UTF-8".
        package let reason: String
    }

    /// The maximum size of a secret in bytes, with ample room for a key file.
    package static let limit = 64 << 10

    /// Returns the only line that is not blank, without a byte order mark, or else the whole file as it is.
    package static func text(of bytes: [UInt8], _ extent: Extent) throws(Problem) -> String {
        guard bytes.count <= self.limit else {
            throw Problem(reason: "it is larger than \(self.limit >> 10) KiB")
        }
        let lines = bytes.trimmingPrefix("\u{FEFF}".utf8).split(whereSeparator: "\r\n".utf8.contains)
            .filter { !$0.allSatisfy(" \t".utf8.contains) }
        guard extent == .anyLines || lines.count == 1 else {
            throw Problem(
                reason: lines.isEmpty ? "it is empty" : "it has \(lines.count) lines, and only one line is allowed here"
            )
        }
        let secret = lines.count == 1 ? lines[0] : bytes[...]
        guard let text = String(validating: secret, as: UTF8.self) else {
            throw Problem(reason: "it is not UTF-8")
        }
        return text
    }
}
