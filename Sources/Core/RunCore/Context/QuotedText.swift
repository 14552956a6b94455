// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A cleaned text that a message quotes to explain a decision, which was made on the text as it was printed.
struct QuotedText {
    let text: String
    /// The words after the quotation if cleaning has changed the text, because it may then look like the expected one.
    let remark: String

    init(_ printed: String) {
        self.text = printed.plainOutput
        self.remark = self.text == printed ? "" : " (printed with control characters)"
    }

    /// Returns the start of the text in single quotes, with the remark.
    func quotation(limit: Int) -> String {
        "'\(self.text.prefix(limit).printable)'\(self.remark)"
    }
}
