// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Subprocess

/// Runs a program that every Linux system has, such as `gzip` or `tar`.
enum SystemProgram {
    private static let timeLimit = Duration.seconds(600)

    /// Returns the reason that the program failed, or `nil` if it succeeded.
    static func run(_ name: String, _ words: [String]) async -> String? {
        await withTaskGroup(of: String?.self) { group in
            group.addTask { await self.runWithoutLimit(name, words) }
            group.addTask {
                try? await Task.sleep(for: self.timeLimit, clock: .continuous)
                return "'\(name)' did not finish within \(Milliseconds(self.timeLimit))"
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }

    private static func runWithoutLimit(_ name: String, _ words: [String]) async -> String? {
        do {
            let result = try await Subprocess.run(
                .name(name),
                arguments: Arguments(words),
                output: .discarded,
                error: .string(limit: 64 << 10)
            )
            let complaint = result.standardError.plainOutput.split(separator: "\n").first ?? "no message"
            return result.terminationStatus.isSuccess ? nil : "'\(name)' failed: \(complaint)"
        } catch let error as SubprocessError where error.code == .executableNotFound {
            return "'\(name)' is not on the PATH; install it"
        } catch {
            return "'\(name)' cannot be run: \(error)"
        }
    }
}
