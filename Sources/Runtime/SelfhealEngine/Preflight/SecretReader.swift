// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunExecutor
import RunPlan
import RunVocabulary
import SecretSources

/// Resolves a run's secret references.
///
/// The values are never written anywhere.
enum SecretReader {
    /// The maximum size of a secret, with ample room for a key file.
    private static let limit = 64 * 1_024

    /// Reads all secrets of a run.
    ///
    /// - Throws: ``EngineError`` that names each missing secret and where it was expected.
    static func read(_ references: [String: SecretReference]) async throws(EngineError) -> RunSecrets {
        var values: [String: Secret<String>] = [:]
        var missing: [String] = []
        for (name, reference) in references.sorted(by: { $0.key < $1.key }) {
            switch await self.value(of: reference) {
            case .success(let value): values[name] = Secret(value)
            case .failure(let problem): missing.append("'\(name)': \(problem.message)")
            }
        }
        guard missing.isEmpty else {
            throw EngineError("a secret that the run needs is unavailable: \(missing.joined(separator: "; "))")
        }
        return RunSecrets(values)
    }

    private struct Problem: Error {
        let message: String
    }

    private static func value(of reference: SecretReference) async -> Result<String, Problem> {
        switch reference {
        case .environment(let name):
            guard let text = getenv(name) else {
                return .failure(Problem(message: "the environment variable \(name) is not set"))
            }
            return .success(String(cString: text))
        case .file(let path): return self.contents(of: path)
        case .external(let key):
            do throws(SecretReading.Problem) {
                return .success(try await SecretReading.fetch(.external(key), retrying: true).reveal())
            } catch {
                return .failure(Problem(message: error.message))
            }
        }
    }

    /// The file's text without the line break at its end.
    private static func contents(of path: String) -> Result<String, Problem> {
        // Open without blocking, because a pipe without a writer would hang forever.
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)
        guard file >= 0 else {
            return .failure(Problem(message: "\(path) cannot be read: \(String(cString: strerror(errno)))"))
        }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            return .failure(
                Problem(message: "\(path) is not a regular file, so it could not be read again when the run is resumed")
            )
        }
        var bytes = [UInt8](repeating: 0, count: self.limit + 1)
        var count = 0
        while count < bytes.count {
            let more = bytes.withUnsafeMutableBytes { buffer in
                Glibc.read(file, buffer.baseAddress?.advanced(by: count), buffer.count - count)
            }
            guard more >= 0 else {
                return .failure(Problem(message: "\(path) cannot be read: \(String(cString: strerror(errno)))"))
            }
            guard more > 0 else {
                break
            }
            count += more
        }
        guard count <= self.limit else {
            return .failure(Problem(message: "\(path) has more than \(self.limit) bytes"))
        }
        var text = String(decoding: bytes[..<count], as: UTF8.self)
        if text.hasSuffix("\n") {
            text.removeLast()
        }
        return .success(text)
    }
}
