// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The keys of a key file, which has one in hexadecimal on each line.
///
/// The first encrypts, and all decrypt.
package struct BackupKeys: Sendable {
    private static let keyBytes = 32
    private static let fileLimit = 1 << 16

    let path: String
    let keys: [Secret<[UInt8]>]

    package init(file path: String) throws(BackupError) {
        let help = "create one with: openssl rand -hex 32"
        let bytes: [UInt8]
        do {
            bytes = try OpenFile.contents(of: path, limit: Self.fileLimit)
        } catch {
            throw BackupError(.invalid, "the backup key is not available: \(error)")
        }
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace)
        let keys = lines.compactMap { line -> [UInt8]? in
            let digits = line.compactMap { $0.isASCII ? $0.hexDigitValue : nil }
            guard digits.count == line.count, digits.count == 2 * Self.keyBytes else {
                return nil
            }
            return stride(from: 0, to: digits.count, by: 2).map { (index: Int) in
                let (high, low) = (digits[index], digits[index + 1])
                return UInt8(high * 16 + low)
            }
        }
        guard !keys.isEmpty, keys.count == lines.count else {
            throw BackupError(.invalid, "each line of \(path) must be a key of 64 hexadecimal digits; \(help)")
        }
        self.path = path
        self.keys = keys.map { Secret($0) }
    }
}
