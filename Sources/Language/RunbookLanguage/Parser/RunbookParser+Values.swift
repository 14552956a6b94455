// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads descriptions, defaults, exit statuses, and the counts and delays that may be expressions.
extension RunbookParser {
    /// The maximum size of a runbook's description.
    static let descriptionLimit = 8_192

    func description(_ reader: inout MappingReader) -> Spanned<String>? {
        let text = reader.plainText("description")
        if let text, text.value.utf8.count > Self.descriptionLimit {
            self.sink.report(.longDescription(text.value.utf8.count, at: text.span))
        }
        return text
    }

    /// Reads a parameter's default as it would be given on the command line.
    func parameterDefault(_ reader: inout MappingReader) -> Spanned<String>? {
        guard let node = reader.take("default"), node.sequence != nil,
            ["list", "nodes"].contains(reader.take("type")?.scalar?.text)
        else {
            return reader.plainText("default")
        }
        let elements = (reader.texts("default") ?? []).compactMap { reader.plain($0, "default")?.value }
        return Spanned(JSON.array(elements.map(JSON.string)).text, at: node.span)
    }

    /// Reads `3`, `25%` or an expression.
    func count(_ key: String, least: Int, _ reader: inout MappingReader) -> (Spanned<CountSyntax>?, ExpressionSyntax?) {
        guard let node = reader.take(key), let scalar = node.scalar, !scalar.isNull,
            !scalar.text.allSatisfy({ $0.isNumber || "%.-+ ".contains($0) })
        else {
            return (reader.count(key, least: least), nil)
        }
        return (nil, reader.expression(node, key))
    }

    /// Reads a duration that may be zero, or an expression.
    func delay(_ key: String, _ reader: inout MappingReader) -> (Spanned<Milliseconds>?, ExpressionSyntax?) {
        guard let node = reader.take(key), let scalar = node.scalar, !scalar.isNull,
            Milliseconds(text: scalar.text) == nil, !Self.looksLikeDuration(scalar.text)
        else {
            return (reader.duration(key), nil)
        }
        return (nil, reader.expression(node, key))
    }

    /// Returns the position of a true `keep_going`, which excludes the key that limits failures.
    func keepGoing(excluding limit: String, _ reader: inout MappingReader) -> SourceSpan? {
        guard let flag = reader.bool("keep_going"), flag.value else {
            return nil
        }
        if let other = reader.keySpan(limit) {
            self.sink.report(.keepGoingWithLimit(limit, at: other))
        }
        return flag.span
    }

    /// Reads the `expect_status` of a command.
    func exitStatuses(_ reader: inout MappingReader) -> [ClosedRange<Int>] {
        self.rejectEmptyList(
            "expect_status",
            &reader,
            needed: "at least one exit status",
            help: "write expect_status: [0, 1], or remove the key"
        )
        let ranges = (reader.texts("expect_status") ?? []).compactMap { text in
            let range = Self.statuses(text.value, within: 0...255)
            if range == nil {
                self.sink.report(.badExitStatus("'\(text.value)' is not a valid exit status", at: text.span))
            }
            return range
        }
        if let span = reader.keySpan("expect_status"),
            (0...255).allSatisfy({ status in ranges.contains { $0.contains(status) } })
        {
            self.sink.report(.badExitStatus("'expect_status' accepts every exit status", at: span))
        }
        return ranges
    }

    /// Parses `200` or `200..299`.
    static func statuses(_ text: String, within valid: ClosedRange<Int>) -> ClosedRange<Int>? {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 1 || parts.count == 3 && parts[1].isEmpty, let low = Int(parts[0]),
            let high = Int(parts[parts.count - 1]), low <= high, valid.contains(low), valid.contains(high)
        else {
            return nil
        }
        return low...high
    }
}

extension Diagnostic {
    private static func error(_ code: UInt16, _ message: String, _ span: SourceSpan, help: String) -> Self {
        Self(code: Code(code), severity: .error, message: message, span: span, help: help)
    }

    fileprivate static func longDescription(_ bytes: Int, at span: SourceSpan) -> Self {
        let message = "the description has \(bytes) bytes; the limit is \(RunbookParser.descriptionLimit)"
        return self.error(140, message, span, help: "shorten it, and link to the rest: [text](https://…)")
    }

    static func roleWithoutNodes(_ name: String, at span: SourceSpan) -> Self {
        let help = "write 'type: node' or 'type: nodes', or remove 'role'"
        return self.error(141, "the parameter '\(name)' has a 'role' but holds no node", span, help: help)
    }

    static func parameterTypeOfSetting(_ name: String, _ type: String, at span: SourceSpan) -> Self {
        let help = "declare it under 'parameters'; the configuration's 'defaults' can give its value"
        return self.error(142, "the setting '\(name)' cannot have the type '\(type)'", span, help: help)
    }

    fileprivate static func keepGoingWithLimit(_ key: String, at span: SourceSpan) -> Self {
        let help = "remove '\(key)' to try them all, or remove 'keep_going' to stop at that limit"
        return self.error(143, "'\(key)' cannot be combined with 'keep_going'", span, help: help)
    }

    fileprivate static func badExitStatus(_ message: String, at span: SourceSpan) -> Self {
        let help = "list the statuses from 0 to 255 that mean success, such as [0, 1] or 0..2"
        return self.error(144, message, span, help: help)
    }
}
