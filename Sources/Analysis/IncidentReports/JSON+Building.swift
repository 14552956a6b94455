// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension JSON {
    static func optional(_ text: String?) -> JSON {
        guard let text else {
            return .null
        }
        return .string(text)
    }

    static func optional(_ length: Milliseconds?) -> JSON {
        guard let length else {
            return .null
        }
        return .int(length.count)
    }

    static func count(_ count: Int) -> JSON {
        .int(Int64(count))
    }

    static func strings(_ texts: [String]) -> JSON {
        .array(texts.map { .string($0) })
    }

    static func sorted(_ texts: [String: String]) -> JSON {
        .object(texts.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) })
    }

    /// The object without its members that are null or empty.
    var withoutEmptyMembers: JSON {
        let empty: [JSON] = [.null, .string(""), .array([]), .object([])]
        return .object((self.members ?? []).filter { !empty.contains($0.value) })
    }

    /// The value in YAML's flow style, with quotes only where they are needed.
    var flowYAML: String {
        switch self {
        case .string(let text): return Self.scalar(text)
        case .array(let elements): return "[\(elements.map(\.flowYAML).joined(separator: ", "))]"
        case .object(let members) where !members.isEmpty:
            let pairs = members.map { "\($0.name == "on" ? "on" : Self.scalar($0.name)): \($0.value.flowYAML)" }
            return "{ \(pairs.joined(separator: ", ")) }"
        default: return self.text
        }
    }

    private static func scalar(_ text: String) -> String {
        let words = ["true", "false", "null", "yes", "no", "on", "off", "y", "n", "inf", "nan"]
        let isWord = text.first?.isLetter == true && text.last != " " && !words.contains(text.lowercased())
        let isSimple = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || " _-./".contains($0)) }
        guard !(isSimple && (isWord || Milliseconds(text: text) != nil)) else {
            return text
        }
        let escaped = text.unicodeScalars.map { scalar -> String in
            switch scalar {
            case "\"", "\\": return "\\\(scalar)"
            case "\n": return "\\n"
            case " "..."~": return String(scalar)
            default:
                let digits = String(scalar.value, radix: 16)
                let (prefix, width) = digits.count <= 4 ? ("\\u", 4) : ("\\U", 8)
                return prefix + String(repeating: "0", count: width - digits.count) + digits
            }
        }
        return "\"\(escaped.joined())\""
    }
}
