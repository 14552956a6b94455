// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// A temporary directory with a configuration and runbooks, for commands that need no host.
package final class Project: Sendable {
    package let directory = "/tmp/selfheal-project-\(UUID().uuidString.prefix(8))"

    package init(_ files: [String: String]) throws {
        for (name, text) in files {
            _ = try Selfheal.write(text + "\n", name, in: self.directory)
        }
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    /// The arguments with full paths for `.yaml` files, and with `--config` except for `check`.
    package func arguments(_ words: [String]) -> [String] {
        (words + (words.first == "check" ? [] : ["--config", "selfheal.yaml"])).map {
            $0.hasSuffix(".yaml") && !$0.hasPrefix("/") ? "\(self.directory)/\($0)" : $0
        }
    }

    package func run(_ words: String...) async throws -> Selfheal.Outcome {
        try await Selfheal.run(self.arguments(words))
    }
}
