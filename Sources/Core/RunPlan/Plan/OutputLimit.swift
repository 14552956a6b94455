// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The limits on the text that is kept of a stream or of a response's body.
package enum OutputLimit {
    /// The number of bytes without `max_output`.
    package static let standard = 64 << 10
    /// The range of `max_output`.
    package static let range = (1 << 10)...(16 << 20)
    /// The fact that lists the fields of a probe's result that were cut.
    package static let cutFact = "cut"
    /// The advice for a text that was cut.
    package static let remedy = "raise the limit with 'max_output', up to 16MiB"

    /// Parses a size such as `512KiB` or `4MiB`, or a number of bytes; returns `nil` if it is not in ``range``.
    package static func bytes(in text: String) -> Int? {
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        let units: [Substring: Int] = ["": 1, "KiB": 1 << 10, "MiB": 1 << 20]
        guard let count = Int32(digits), let unit = units[text[digits.endIndex...].drop { $0 == " " }] else {
            return nil
        }
        return self.range.contains(Int(count) * unit) ? Int(count) * unit : nil
    }
}
