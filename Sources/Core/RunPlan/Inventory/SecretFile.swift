// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Converts the bytes of a `${file:PATH}` to its secret, for every reader of such a file.
package enum SecretFile {
    package enum Extent: Sendable {
        /// For the configuration and for probes.
        case firstLine
        /// Everything but a final line break. For secret parameters, which may be keys of several lines.
        case wholeFile
    }

    package struct Problem: Error {
        /// A clause such as "it is not UTF-8".
        package let reason: String
    }

    /// The maximum size of a secret in bytes, with ample room for a key file.
    package static let limit = 64 << 10

    /// Returns the complete secret or throws; it is never truncated or repaired.
    package static func text(of bytes: [UInt8], _ extent: Extent) throws(Problem) -> String {
        guard bytes.count <= self.limit else {
            throw Problem(reason: "it is larger than \(self.limit >> 10) KiB")
        }
        let (lineFeed, carriageReturn) = (UInt8(ascii: "\n"), UInt8(ascii: "\r"))
        var secret = bytes[...]
        switch extent {
        case .firstLine: secret = secret.prefix { $0 != lineFeed && $0 != carriageReturn }
        case .wholeFile:
            for byte in [lineFeed, carriageReturn] where secret.last == byte {
                secret.removeLast()
            }
        }
        guard let text = String(validating: secret, as: UTF8.self) else {
            throw Problem(reason: "it is not UTF-8")
        }
        return text
    }
}
