// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Finds the passwords, tokens and keys in one value of the configuration.
///
/// It finds exact ranges, because the rest of the value, such as the host of a URL, is stored with the run.
struct SecretFinder {
    /// The text, with `0` for each byte of a `${{ … }}` expression.
    private let bytes: [UInt8]
    /// The variables that are secret whatever their names.
    private let known: Set<String>
    private let expressions: [Range<Int>]
    private let substitutions: [EnvironmentExpansion.Substitution]

    /// Creates a finder for a value as it is written, whose `${…}` references are not secret.
    init(written text: String) {
        self.init(text, substitutions: [], known: [], delimiters: ("${", "}"))
    }

    init(
        _ text: String,
        substitutions: [EnvironmentExpansion.Substitution],
        known: Set<String>,
        delimiters: (opening: String, closing: String) = ("${{", "}}")
    ) {
        var bytes = Array(text.utf8)
        var expressions: [Range<Int>] = []
        while let start = bytes.firstRange(of: delimiters.opening.utf8),
            let end = bytes[start.upperBound...].firstRange(of: delimiters.closing.utf8)
        {
            let range = start.lowerBound..<end.upperBound
            expressions.append(range)
            bytes.replaceSubrange(range, with: repeatElement(UInt8(ascii: "0"), count: range.count))
        }
        self.bytes = bytes
        self.expressions = expressions
        self.substitutions = substitutions
        self.known = known
    }

    /// Whether a value as it is written has a reference; an unclosed `${` is part of a literal password.
    static func hasReference(_ text: String) -> Bool {
        !SecretFinder(written: text).expressions.isEmpty
    }

    // MARK: Ranges

    /// The ranges that came from variables with the name of a secret.
    private var secretVariables: [Range<Int>] {
        self.substitutions.filter { self.known.contains($0.name) || SecretNames.isLikelySecret($0.name) }.map {
            self.withoutOrigin($0.range)
        }
        .filter { !$0.isEmpty && !self.givesHost($0) }
    }

    /// The secret variables inside the string literals of an expression; elsewhere a reference would be a syntax error.
    var quotedSecretVariables: [Range<Int>] {
        self.secretVariables.filter { range in
            "\"'".utf8.contains { quote in !self.bytes[..<range.lowerBound].count { $0 == quote }.isMultiple(of: 2) }
        }
    }

    /// The ranges that came from any variable, except those in the first word.
    var variablesInArguments: [Range<Int>] {
        let program = self.bytes.firstIndex(of: UInt8(ascii: " ")) ?? self.bytes.endIndex
        return self.substitutions.map(\.range).filter { $0.lowerBound > program }
    }

    /// All secret ranges of a value that has this key, in order and disjoint.
    func ranges(key: String, isSecret: Bool, adding known: [Range<Int>] = []) -> [Range<Int>] {
        var literal = self.userInfos + self.assignments + self.webhookPaths
        let isNamed = SecretNames.isSecret(key) || !self.substitutions.isEmpty && SecretNames.isLikelySecret(key)
        if isSecret || isNamed, !["true", "false"].contains(self.text(self.bytes.indices)) {
            literal.append(self.withoutOrigin(self.withoutAuthScheme(self.bytes.indices)))
        }
        var ranges = known + self.secretVariables + literal.flatMap(self.outsideExpressions)
        // `${file:…}` is meant for secrets, unless it gives a host or the key says otherwise. A value from Vault is
        // secret under any key.
        let hasPlainKey = key != "url" && key != "path" && SecretNames.isPlain(key)
        for file in self.substitutions where file.isFile && !hasPlainKey || file.isFromVault {
            let range = self.withoutOrigin(file.range)
            if !self.givesHost(range) { ranges.append(range) }
        }
        var merged: [Range<Int>] = []
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) where !range.isEmpty {
            if let last = merged.last, range.lowerBound <= last.upperBound {
                merged[merged.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
            } else {
                merged.append(range)
            }
        }
        return merged
    }

    /// Whether a value is part of an address, unlike a document of several lines that mentions one.
    private func givesHost(_ range: Range<Int>) -> Bool {
        !self.hasLines(range) && self.origins.contains { $0.host.overlaps(range) }
    }

    private func hasLines(_ range: Range<Int>) -> Bool {
        self.bytes[range].dropLast().contains(UInt8(ascii: "\n"))
    }

    /// The user info and the host with its port, of each URL in the text.
    private var origins: [(userInfo: Range<Int>, host: Range<Int>)] {
        self.bytes.ranges(of: "://".utf8).map { slashes in
            let start = slashes.upperBound
            var authority = start..<self.end(from: start, before: "/?# \t\n\"")
            // A password with a slash in it looks like an invalid port.
            if !self.bytes[authority].contains(where: { "@[,".utf8.contains($0) }),
                let colon = self.bytes[authority].firstIndex(of: UInt8(ascii: ":")),
                UInt16(self.text(colon + 1..<authority.upperBound)) == nil,
                let at = self.bytes[start...].lastIndex(of: UInt8(ascii: "@"))
            {
                authority = start..<self.end(from: at, before: "/?# \t\n\"")
            }
            guard let at = self.bytes[authority].lastIndex(of: UInt8(ascii: "@")) else {
                return (start..<start, authority)
            }
            return (start..<at, at + 1..<authority.upperBound)
        }
    }

    /// The password of each URL, or its user if there is no password: such a user is a token.
    private var userInfos: [Range<Int>] {
        self.origins.map { userInfo, _ in
            guard let colon = self.bytes[userInfo].firstIndex(of: UInt8(ascii: ":")) else {
                return userInfo
            }
            return colon + 1 < userInfo.upperBound ? colon + 1..<userInfo.upperBound : userInfo.lowerBound..<colon
        }
    }

    /// The path of each webhook URL, such as `https://hooks.slack.com/…`, where the path is the credential.
    private var webhookPaths: [Range<Int>] {
        self.origins.compactMap { _, host in
            let end = self.end(from: host.upperBound, before: " \t\n\"'")
            let url = self.text(host.lowerBound..<end).lowercased()
            let isWebhook = ["hooks.", "hooks/", "webhook.", "webhook/", "api.telegram.org/bot"].contains {
                url.contains($0)
            }
            return isWebhook ? (host.upperBound..<end).dropFirst() : nil
        }
    }

    /// The values in `?token=…`, `--password=…`, `--password …`, `password="…"`, `X-Api-Key: …` and `Bearer …`.
    private var assignments: [Range<Int>] {
        self.bytes.indices.compactMap { index in
            let separator = self.bytes[index]
            guard "=: ".utf8.contains(separator) else {
                return nil
            }
            let nameStart =
                self.bytes[..<index].lastIndex { !Characters.isLetterOrDigit($0) && !"_-.".utf8.contains($0) }
                .map { $0 + 1 } ?? 0
            let name = self.text(nameStart..<index)
            let isInQuery = nameStart > 0 && "?&".utf8.contains(self.bytes[nameStart - 1])
            var start = index + 1
            switch separator {
            case UInt8(ascii: "="):
                guard isInQuery ? SecretNames.isLikelySecret(name) : SecretNames.isSecret(name) else { return nil }
            case UInt8(ascii: ":"):
                guard self.bytes[start...].first == UInt8(ascii: " "), SecretNames.isSecret(name) else { return nil }
                start = self.withoutAuthScheme(start + 1..<self.bytes.count).lowerBound
            default:
                guard name == "Bearer" || name.hasPrefix("-") && SecretNames.isSecret(name) else { return nil }
            }
            guard let first = self.bytes[start...].first else {
                return nil
            }
            if "\"'".utf8.contains(first) {
                return start + 1..<(self.bytes[(start + 1)...].firstIndex(of: first) ?? self.bytes.count)
            }
            // A replaced reference is one value, whatever it contains.
            let known = self.substitutions.first { $0.range.lowerBound == start }?.range.upperBound
            // A shell variable or the next option is not a value.
            guard known != nil || first != UInt8(ascii: "$") && first != UInt8(ascii: "-") || isInQuery else {
                return nil
            }
            return start..<self.end(from: known ?? start, before: isInQuery ? "&# \t\n\"'" : " \t\n\"'")
        }
    }

    /// For a range that is a whole URL, only its path and query: the host is not secret.
    private func withoutOrigin(_ range: Range<Int>) -> Range<Int> {
        guard !self.hasLines(range), WebURL(self.text(range)) != nil,
            let host = self.origins.first(where: { range.contains($0.host.lowerBound) })?.host
        else {
            return range
        }
        return min(host.upperBound + 1, range.upperBound)..<range.upperBound
    }

    private func withoutAuthScheme(_ range: Range<Int>) -> Range<Int> {
        let scheme = ["Bearer ", "Basic ", "Token "].first { self.bytes[range].starts(with: $0.utf8) }
        return range.dropFirst(scheme?.utf8.count ?? 0)
    }

    private func outsideExpressions(_ range: Range<Int>) -> [Range<Int>] {
        var parts: [Range<Int>] = []
        var start = range.lowerBound
        for expression in self.expressions where expression.overlaps(range) {
            if start < expression.lowerBound { parts.append(start..<expression.lowerBound) }
            start = expression.upperBound
        }
        return start < range.upperBound ? parts + [start..<range.upperBound] : parts
    }

    private func end(from start: Int, before stops: String) -> Int {
        self.bytes[start...].firstIndex { stops.utf8.contains($0) } ?? self.bytes.count
    }

    private func text(_ range: Range<Int>) -> String {
        String(decoding: self.bytes[range], as: UTF8.self)
    }
}
