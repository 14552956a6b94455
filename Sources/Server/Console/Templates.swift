// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CPages
import Mustache

/// The values of a template.
///
/// A `nil` or empty value is false in a section, and hides a value of the same name in an enclosing section.
struct Fields: ExpressibleByDictionaryLiteral, MustacheParent {
    private struct Absent: MustacheCustomRenderable {
        let renderText = ""
        let isNull = true
    }

    private var values: [String: Any] = [:]

    init(dictionaryLiteral pairs: (String, Any?)...) {
        for (name, value) in pairs {
            self[name] = value
        }
    }

    subscript(name: String) -> Any? {
        get { self.values[name] }
        set { self.values[name] = newValue.flatMap { ($0 as? String)?.isEmpty == true ? nil : $0 } ?? Absent() }
    }

    func child(named name: String) -> Any? {
        self.values[name]
    }
}

/// The templates, style sheet and script of the directory `console`, which are embedded in the program.
enum Templates {
    /// Escapes bytes.
    ///
    /// The library escapes whole characters, and so misses a quote that a combining mark follows.
    private struct StrictHTML: MustacheContentType {
        func escapeText(_ text: String) -> String {
            var bytes: [UInt8] = []
            for byte in text.utf8 {
                switch Unicode.Scalar(byte) {
                case "<", ">", "&", "\"", "'": bytes += "&#\(byte);".utf8
                default: bytes.append(byte)
                }
            }
            return String(decoding: bytes, as: UTF8.self)
        }
    }

    private static let directory = "console/"
    private static let ending = ".mustache"

    static let files: [String: String] = {
        var count = 0
        let all = UnsafeBufferPointer(start: cpages_files(&count), count: count)
        var files: [String: String] = [:]
        for file in all {
            if case let path = String(cString: file.path), path.hasPrefix(Self.directory) {
                files[String(path.dropFirst(Self.directory.count))] = String(cString: file.text)
            }
        }
        return files
    }()

    /// The files of `console/style` as one: `base.css`, and then the others in the order of their names.
    static let styleSheet: String = {
        let base = "style/base.css"
        let others = Self.files.keys.filter { $0.hasPrefix("style/") && $0 != base }.sorted()
        return ([base] + others).compactMap { Self.files[$0] }.joined(separator: "\n")
    }()

    private static let library: MustacheLibrary = {
        MustacheContentTypes.register(StrictHTML(), named: "STRICT")
        var library = MustacheLibrary()
        for (name, text) in Self.files where name.hasSuffix(Self.ending) {
            // A template with a syntax error is missing from the library, which fails its page and not the daemon.
            try? library.register("{{% CONTENT_TYPE:STRICT}}" + text, named: String(name.dropLast(Self.ending.count)))
        }
        return library
    }()

    static func render(_ name: String, _ fields: Fields) -> String? {
        self.library.render(fields, withTemplate: name)
    }
}
