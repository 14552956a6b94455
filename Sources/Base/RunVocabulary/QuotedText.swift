// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A cleaned text that a message quotes to explain a decision, which was made on the text as it was printed.
package struct QuotedText {
    package let text: String
    /// The words after the quotation if cleaning has changed the text, because it may then look like the expected one.
    package let remark: String

    package init(_ printed: String) {
        self.text = printed.plainOutput
        self.remark = self.text == printed ? "" : " (printed with control characters)"
    }

    /// Returns the start of the text in single quotes, with the remark.
    package func quotation(limit: Int) -> String {
        "'\(self.text.prefix(limit))'\(self.remark)"
    }
}
