// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A Promela model, explored by spin.
///
/// Each model is one process of guarded commands, each in a `d_step`, so that a state is exactly a valuation of the
/// variables.
struct SpinModel {
    struct Result: Equatable {
        var states: Int
        /// Whether an assertion failed.
        var isViolated: Bool
    }

    struct SpinFailure: Error, CustomStringConvertible {
        let description: String
    }

    let promela: String

    func explore() async throws -> Result {
        let directory = FileManager.default.temporaryDirectory.appending(path: "spin-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        try self.promela.write(to: directory.appending(path: "model.pml"), atomically: true, encoding: .utf8)
        // Without -o2, spin omits variables that are never read.
        _ = try await Self.run(["spin", "-o2", "-a", "model.pml"], in: directory)
        // Explore every state without reduction, and continue after a violation.
        let options = ["-O0", "-w", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c"]
        _ = try await Self.run(["gcc"] + options, in: directory)
        let text = try await Self.run(["./pan", "-m100000", "-c0"], in: directory)
        guard let states = text.firstMatch(of: /([0-9]+) states, stored/).flatMap({ Int($0.1) }),
            let errors = text.firstMatch(of: /errors: ([0-9]+)/).flatMap({ Int($0.1) })
        else {
            throw SpinFailure(description: "spin did not say what it found: \(text)")
        }
        return Result(states: states, isViolated: errors > 0)
    }

    private static func run(_ words: [String], in directory: URL) async throws -> String {
        let outcome = try await TestProcess("/usr/bin/env", words, directory: directory.path, output: .merged).end()
        guard outcome.status == 0 else {
            throw SpinFailure(description: "\(words) ended with \(outcome.status): \(outcome.output)")
        }
        return outcome.output
    }
}
