// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CELExpressions

/// The headers of an HTTP response, in the form in which the journal keeps them: one line `name: value` for each.
package enum ResponseHeaders {
    /// The size limit in bytes, above which the headers are unknown.
    package static let sizeLimit = 16 << 10

    /// Returns the lines, with names in lower case, or `nil` if they exceed ``sizeLimit``.
    ///
    /// Cookies are left out, because they are credentials.
    package static func lines(_ headers: [(name: String, value: String)]) -> [String]? {
        let lines = headers.map { "\($0.name.lowercased()): \($0.value)" }.filter { !$0.hasPrefix("set-cookie:") }
        return lines.reduce(0) { $0 + $1.utf8.count } <= Self.sizeLimit ? lines : nil
    }

    /// Returns the map that expressions see.
    ///
    /// The values of a repeated header are joined by commas.
    package static func value(of lines: [String]) -> CELValue {
        var values: [String: [String]] = [:]
        for line in lines {
            let name = String(decoding: line.utf8.prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self)
            values[name, default: []].append(String(decoding: line.utf8.dropFirst(name.utf8.count + 2), as: UTF8.self))
        }
        return .map(CELMap(strings: values.map { ($0.key, .string($0.value.joined(separator: ", "))) }))
    }
}
