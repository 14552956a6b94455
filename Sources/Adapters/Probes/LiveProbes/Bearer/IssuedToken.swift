// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import RunVocabulary

/// An access token as an OAuth endpoint or a program returned it.
struct IssuedToken: Sendable {
    /// The most bytes of a response or of a program's output.
    static let sizeLimit = 64 << 10
    /// The seconds for which a token is assumed to be valid if it does not say.
    private static let assumedLifetime: Int64 = 300
    /// The most seconds for which a token is reused.
    private static let longestUse: Int64 = 3_600
    /// The most seconds before its expiry at which a token is replaced.
    private static let margin: Int64 = 60

    let token: Secret<String>
    /// The time for which the token may be reused.
    let usableFor: Duration

    /// Reads an OAuth token response, or a bare token.
    ///
    /// `now` is in seconds since 1970, for comparison with the `exp` claim of a JWT.
    init(_ text: String, from origin: String, now: Int64) throws(KafkaTokenFailure) {
        let words = text.split(whereSeparator: \.isWhitespace)
        let response = try? JSON(parsing: text)
        let bare = words.count == 1 ? String(words[0]) : nil
        let found = words.first?.hasPrefix("{") == true ? response?["access_token"]?.stringValue : bare
        guard let found, !found.isEmpty, found.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
            throw KafkaTokenFailure("\(origin) returned neither a token nor JSON with a valid 'access_token'")
        }
        let stated = response?["expires_in"].flatMap { Self.seconds($0) }
        let claimed = Self.expiry(ofJWT: found).map { $0 - now }
        let lifetime = max(0, [stated, claimed].compactMap { $0 }.min() ?? Self.assumedLifetime)
        self.token = Secret(found)
        self.usableFor = .seconds(min(Self.longestUse, lifetime - min(Self.margin, (lifetime + 4) / 5)))
    }

    private static func expiry(ofJWT token: String) -> Int64? {
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3 else { return nil }
        let standard = parts[1].replacing("-", with: "+").replacing("_", with: "/")
        let padded = standard + String(repeating: "=", count: (4 - standard.count % 4) % 4)
        return Base64.bytes(padded).flatMap { try? JSON(parsing: $0) }?["exp"].flatMap { Self.seconds($0) }
    }

    /// Some providers write the number as a string.
    private static func seconds(_ value: JSON) -> Int64? {
        (value.doubleValue ?? value.stringValue.flatMap { Double($0) }).flatMap { abs($0) < 1e15 ? Int64($0) : nil }
    }
}
