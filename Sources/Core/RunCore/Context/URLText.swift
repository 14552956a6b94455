// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// Builds a URL in which each inserted value stays one value, and cannot remove or add other parts.
///
/// The text before a value decides whether it is a base address, a host, a path segment or a query value. Only the
/// configuration's values, a whole path and whole parameters may already be percent-encoded.
struct URLText {
    enum Piece {
        case literal(String)
        /// `isConfigured` marks a value of the configuration, which may have several path segments.
        case value(String, isConfigured: Bool)
        /// The text that a preview shows for a value that is not known yet.
        case placeholder(String)
    }

    /// The characters, besides letters, digits and `-._~`, that need no encoding in each place.
    private static let inUserInfo = "!$'()*,:"
    private static let inSegment = "!$&'()*+,:=@"
    private static let inQueryValue = "!$'()*,/:=?@"

    private var text = ""
    /// The text after the scheme, with a letter for each placeholder.
    private var shape = ""
    /// Whether the text so far is one value, to which the next value may add a path.
    private var isBase = false

    /// Splits a value into the string literals of its expression, which are the author's, and the data between them.
    static func pieces(
        of expression: CELExpression,
        _ value: CELValue,
        _ isConfigured: (CELExpression) -> Bool,
        _ evaluate: (CELExpression) -> CELValue
    ) -> [Piece] {
        func pieces(of node: CELNode) -> [Piece] {
            let part = expression.part(node)
            return Self.pieces(of: part, evaluate(part), isConfigured, evaluate)
        }
        switch (expression.root.kind, value) {
        case (.literal, .string(let text)): return [.literal(text)]
        case (.binary(.add, let left, let right), .string): return pieces(of: left) + pieces(of: right)
        case (.conditional(let condition, let yes, let no), .string):
            if case .bool(let holds) = evaluate(expression.part(condition)) {
                return pieces(of: holds ? yes : no)
            }
        default: break
        }
        // The origin takes a search of the plan, and matters only for these values.
        let isSpecial = Self.mayBeAddress(value.text) || value.text.utf8.contains(UInt8(ascii: "%"))
        return [.value(value.text, isConfigured: isSpecial && isConfigured(expression))]
    }

    private static func mayBeAddress(_ value: String) -> Bool {
        value.isEmpty || value.utf8.contains { "/?&#".utf8.contains($0) }
    }

    static func joining(_ pieces: [Piece], isPath: Bool) throws(RenderingError) -> String {
        var url = URLText(shape: isPath ? "host" : "")
        for (index, piece) in pieces.enumerated() {
            let wasEmpty = url.text.isEmpty
            switch piece {
            case .literal(let text):
                url.append(text)
                url.isBase = url.isBase && text.isEmpty
            case .placeholder(let text):
                url.text += text
                url.shape += "x"
                url.isBase = wasEmpty
            case .value(let value, let isConfigured):
                let rest = pieces[(index + 1)...].map { if case .literal(let text) = $0 { text } else { "x" } }.joined()
                url.append(try url.encoded(value, isConfigured: isConfigured, before: rest))
                url.isBase = wasEmpty
            }
        }
        return url.text
    }

    private mutating func append(_ part: String) {
        let hadScheme = self.text.contains("://")
        self.text += part
        self.shape += part
        if !hadScheme, let scheme = self.shape.firstRange(of: "://"),
            self.shape[..<scheme.lowerBound].allSatisfy(\.isLetter)
        {
            self.shape = String(self.shape[scheme.upperBound...])
        }
    }

    private func encoded(_ value: String, isConfigured: Bool, before rest: String) throws(RenderingError) -> String {
        // A secret base address hides its question mark.
        let hasPath = self.shape.contains("/")
        if self.shape.contains(where: { "?#".contains($0) }) || !hasPath && self.shape.contains("&") {
            return try self.inQuery(value, isConfigured: isConfigured, before: rest)
        }
        if !hasPath, !self.text.isEmpty, rest.prefix(while: { !"/?#".contains($0) }).contains("@") {
            let marked = ReferenceText.marking(value, as: .value)
            return Self.escaped(marked, keeping: Self.inUserInfo, mayBeEncoded: isConfigured)
        }
        let continuesBase = self.isBase && (value.hasPrefix("/") || value.hasPrefix("?"))
        guard hasPath, !continuesBase, !(isConfigured && Self.mayBeAddress(value)) else {
            return try self.asAddress(value, before: rest)
        }
        if value.hasPrefix("?"), value.contains("="), !self.shape.hasSuffix("/") {
            throw Self.ambiguity(of: value)
        }
        let isWholePath =
            self.shape.hasSuffix("/") && self.shape.count { $0 == "/" } == 1 && rest.prefix { $0 != "?" }.isEmpty
        let marked = ReferenceText.marking(value, as: rest.prefix { $0 != "?" }.isEmpty ? .endOfPath : .value)
        let kept = Self.inSegment + (isWholePath ? "/" : "")
        let encoded = Self.escaped(marked, keeping: kept, mayBeEncoded: isConfigured || isWholePath)
        let segment =
            self.shape.reversed().prefix { $0 != "/" }.reversed() + encoded + rest.prefix { !"/?#".contains($0) }
        let names = String(segment).lowercased().replacing("%2e", with: ".").split(separator: "/")
        guard !segment.isEmpty || isWholePath else {
            throw RenderingError(reason: "an empty value would select another path")
        }
        guard !names.contains("."), !names.contains("..") else {
            throw RenderingError(reason: "the value '\(value.prefix(80))' would select another path")
        }
        return encoded
    }

    private func inQuery(_ value: String, isConfigured: Bool, before rest: String) throws(RenderingError) -> String {
        let atName = (self.shape.hasSuffix("?") || self.shape.hasSuffix("&")) && !rest.hasPrefix("=")
        let addsPair = value.hasPrefix("&") && value.contains("=") && !self.shape.hasSuffix("=")
        if atName && value.contains("=") || addsPair && isConfigured {
            return Self.escaped(value, keeping: Self.inQueryValue + "&+", mayBeEncoded: true)
        }
        guard !addsPair else {
            throw Self.ambiguity(of: value)
        }
        // A secret in the place of a name, such as a signed query, has whole parameters.
        let marked = atName ? value : ReferenceText.marking(value, as: .value)
        let kept = atName || rest.hasPrefix("=") ? "" : Self.inQueryValue
        return Self.escaped(marked, keeping: kept, mayBeEncoded: isConfigured)
    }

    /// Inserts a value that may have several parts of the URL: a base address, a host or a path with its query.
    private func asAddress(_ value: String, before rest: String) throws(RenderingError) -> String {
        if value.contains("#") && !rest.isEmpty || value.contains("?") && (rest.hasPrefix("/") || rest.hasPrefix("?")) {
            throw RenderingError(reason: "a value has '?' or '#', which would cut off the rest of the URL")
        }
        return WebURL.inserting(value, after: self.text)
    }

    private static func ambiguity(of value: String) -> RenderingError {
        RenderingError(
            reason:
                "the value '\(value.prefix(80))' may be data or more of the query; write its first character in the URL itself"
        )
    }

    /// Percent-encodes a value, except for its references to secrets.
    private static func escaped(_ value: String, keeping kept: String, mayBeEncoded: Bool) -> String {
        let isEncoded = mayBeEncoded && WebURL.isEncoded(value, keeping: kept)
        var encoded = ""
        var rest = value[...]
        while let character = rest.first {
            if let reference = ReferenceText.reference(atStartOf: rest) {
                encoded += reference
                rest = rest[reference.endIndex...]
                continue
            } else if kept.contains(character) || isEncoded && "%+".contains(character) {
                encoded.append(character)
            } else {
                encoded += WebURL.escaped(String(character))
            }
            rest = rest.dropFirst()
        }
        return encoded
    }
}
