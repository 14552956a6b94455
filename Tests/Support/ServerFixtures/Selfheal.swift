// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
package import TestSupport

/// Runs the `selfheal` binary as a process and captures its output and exit status.
package enum Selfheal {
    /// A timeout that only a failing test reaches.
    package static let timeLimit = Duration.seconds(180)

    /// The path of the binary, next to the test bundle from the same build.
    package static let path: String = {
        let bundle = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
        return bundle.deletingLastPathComponent().appendingPathComponent("selfheal").path
    }()

    package static let repository = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        .appendingPathComponent("../../..").standardizedFileURL.path

    package typealias Outcome = TestProcess.Outcome

    package static func run(_ words: String..., input: String? = nil) async throws -> Outcome {
        try await self.run(words, input: input)
    }

    package static func run(
        _ words: [String],
        environment: [String: String] = [:],
        input: String? = nil
    ) async throws -> Outcome {
        let life = try Running(words, environment: environment, input: input)
        return try await life.end()
    }

    /// Writes a file for one test and returns its path.
    package static func write(_ text: String, _ name: String, in directory: String) throws -> String {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let path = "\(directory)/\(name)"
        try text.write(toFile: path, atomically: true, encoding: .utf8)
        return path
    }
}
