// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension String {
    /// The text as a YAML scalar, which is quoted unless it is a plain word.
    var yamlText: String {
        let isWord =
            self.first?.isLetter == true
            && self.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-.".contains($0)) }
        let isKeyword = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"].contains(self.lowercased())
        return isWord && !isKeyword ? self : JSON.string(self).text
    }
}

extension [String] {
    var yamlList: String {
        "[\(self.map(\.yamlText).joined(separator: ", "))]"
    }

    /// The flow mapping of these `key: value` texts.
    var yamlMapping: String {
        self.isEmpty ? "{}" : "{ \(self.joined(separator: ", ")) }"
    }
}
