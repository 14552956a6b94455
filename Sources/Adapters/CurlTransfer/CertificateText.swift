// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Parses the certificate information that libcurl reports.
enum CertificateText {
    /// The maximum length of one text, in characters.
    private static let lengthLimit = 300
    static func peer(_ lines: [String]) -> TLSHandshake.Peer {
        var peer = TLSHandshake.Peer()
        for line in lines {
            guard let colon = line.firstIndex(of: ":") else { continue }
            let value = line[line.index(after: colon)...]
            switch line[..<colon] {
            case "Subject": peer.subject = self.cleaned(value)
            case "Issuer": peer.issuer = self.cleaned(value)
            case "Start date": peer.notBefore = self.seconds(value)
            case "Expire date": peer.notAfter = self.seconds(value)
            case "X509v3 Subject Alternative Name": peer.names = self.names(value)
            default: break
            }
        }
        return peer
    }

    /// Returns the hosts in a list such as `DNS:kafka1.example, IP Address:10.0.0.1`.
    ///
    /// Other entries, such as mail addresses, are ignored.
    private static func names(_ text: Substring) -> [String] {
        var names: [String] = []
        for part in text.split(separator: ",", maxSplits: 4 * TLSHandshake.nameLimit) {
            let part = part.drop { $0 == " " }
            for kind in ["DNS:", "IP Address:"] where part.hasPrefix(kind) && names.count < TLSHandshake.nameLimit {
                names.append(self.cleaned(part.dropFirst(kind.count)))
            }
        }
        return names
    }

    /// Returns the Unix time of a date such as `Nov  1 09:08:07 2026 GMT`, or `nil` if it is malformed.
    static func seconds(_ text: Substring) -> Int64? {
        let parts = text.split(separator: " ")
        guard parts.count == 5, parts[4] == "GMT",
            let month = CivilDateTime.monthNames.firstIndex(of: String(parts[0])),
            let day = Int64(parts[1]), (1...31).contains(day), let year = Int64(parts[3]), (1...9999).contains(year)
        else { return nil }
        let clock = parts[2].split(separator: ":").compactMap { Int64($0) }
        guard clock.count == 3, (0...23).contains(clock[0]), (0...59).contains(clock[1]), (0...60).contains(clock[2])
        else { return nil }
        let days = CivilTime.day(CivilTime.Date(year: year, month: month + 1, day: Int(day)))
        return days * 86_400 + clock[0] * 3_600 + clock[1] * 60 + clock[2]
    }

    static func cleaned(_ text: some StringProtocol) -> String {
        let scalars = text.unicodeScalars.filter { scalar in
            switch scalar.properties.generalCategory {
            // Format characters could also reverse the text direction of the surrounding line.
            case .control, .format, .lineSeparator, .paragraphSeparator: false
            default: true
            }
        }
        let clean = String(String.UnicodeScalarView(scalars))
        return clean.count > self.lengthLimit ? "\(clean.prefix(self.lengthLimit))…" : clean
    }
}
