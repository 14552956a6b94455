// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// The files of this repository, as text.
enum Repository {
    struct File: Sendable {
        /// The path relative to the repository root.
        let path: String
        let text: String
        /// The lines, numbered from one.
        let lines: [(number: Int, text: Substring)]

        init(path: String, text: String) {
            self.path = path
            self.text = text
            self.lines = text.split(separator: "\n", omittingEmptySubsequences: false).enumerated().map {
                ($0.offset + 1, $0.element)
            }
        }

        func number(of index: String.Index) -> Int {
            self.text[..<index].count { $0 == "\n" } + 1
        }
    }

    private static let root = URL(filePath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    /// The directories with third-party or binary files.
    private static let passedOver: Set<String> = [".build", ".git", ".swiftpm", "build", "dist", "node_modules"]

    /// Most tests read these files, so they are loaded once.
    private static let allSwiftFiles = Result {
        try Repository.paths(under: "").filter { $0.hasSuffix(".swift") }.map { try Repository.file($0) }
    }

    /// Returns the Swift files below a directory, sorted by path.
    static func swiftFiles(under directory: String) throws -> [File] {
        // A mistyped directory must not pass as an empty one.
        _ = try self.names(in: directory)
        return try self.allSwiftFiles.get().filter { $0.path.hasPrefix("\(directory)/") }
    }

    /// The Swift files of a module, in whichever layer it is.
    static func swiftFiles(ofModule module: String) throws -> [File] {
        // A directory inside another module can have the same name, so the manifest decides.
        let texts = try self.file("Package.swift").text.split(separator: "\"")
        guard let path = texts.first(where: { $0.hasSuffix("/\(module)") }) else {
            throw CocoaError(.fileNoSuchFile, userInfo: [NSFilePathErrorKey: module])
        }
        return try self.swiftFiles(under: "Sources/\(path)")
    }

    /// Returns all text files.
    static func textFiles() throws -> [File] {
        try self.paths(under: "").compactMap { path in
            let data = try Data(contentsOf: self.root.appending(path: path))
            return String(data: data, encoding: .utf8).map { File(path: path, text: $0) }
        }
    }

    static func file(_ path: String) throws -> File {
        File(path: path, text: try String(contentsOf: self.root.appending(path: path), encoding: .utf8))
    }

    static func names(in directory: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: self.root.appending(path: directory).path()).sorted()
    }

    static func paths(under directory: String, ofType type: FileAttributeType = .typeRegular) throws -> [String] {
        var paths: [String] = []
        // Release, fuzzer and other builds have their own directories, such as `.build-release`.
        for name in try self.names(in: directory) where !self.passedOver.contains(name) && !name.hasPrefix(".build-") {
            let path = directory.isEmpty ? name : "\(directory)/\(name)"
            let attributes = try FileManager.default.attributesOfItem(atPath: self.root.appending(path: path).path())
            switch attributes[.type] as? FileAttributeType {
            case .typeDirectory: paths += try self.paths(under: path, ofType: type)
            case type: paths.append(path)
            default: break
            }
        }
        return paths
    }
}
