// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension LogEntry {
    /// JSON needs at most this many bytes for one byte of text.
    private static let escapeFactor = 6
    /// More than the bytes around the text of one field.
    private static let fieldOverhead = 100

    /// Returns the entry with its longest texts cut, so that its JSON line has at most `limit` bytes.
    ///
    /// A cut text ends with `…`, and the entry gets the field `truncated`.
    package func truncated(to limit: Int) -> LogEntry {
        let bound = self.texts.reduce(0) { $0 + $1.utf8.count * Self.escapeFactor + Self.fieldOverhead }
        guard bound > limit, self.json.utf8.count > limit else {
            return self
        }
        var entry = self
        entry.subject.append(JSONMember("truncated", true))
        while case let excess = entry.json.utf8.count - limit, excess > 0,
            let (index, text) = entry.texts.enumerated().max(by: { $0.element.utf8.count < $1.element.utf8.count }),
            text.utf8.count > "…".utf8.count
        {
            let encoded = JSON.string(text).bytes.count
            // Cutting at most half at a time leaves a share to each of several long texts.
            let wanted = max(text.utf8.count * (encoded - excess) / encoded, text.utf8.count / 2)
            var end = text.utf8.index(text.startIndex, offsetBy: max(0, wanted - "…".utf8.count))
            while end.samePosition(in: text.unicodeScalars) == nil {
                end = text.utf8.index(before: end)
            }
            let cut = String(decoding: text.utf8[..<end], as: UTF8.self) + "…"
            if index == 0 {
                entry.message = cut
            } else {
                entry.subject[index - 1].value = .string(cut)
            }
        }
        return entry
    }

    /// The message, followed by the text of each field.
    private var texts: [String] {
        [self.message] + self.subject.map { $0.value.stringValue ?? "" }
    }
}
