// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
package import RunPlan
package import RunVocabulary

/// Reads a secret at the moment when it is needed, and never waits for a server.
package enum SecretReading {
    package struct Problem: Error {
        package let message: String

        package init(message: String) {
            self.message = message
        }
    }

    /// Reads a secret; a file must not be readable by others unless `evenIfExposed` is set.
    package static func read(
        _ source: SecretSource,
        evenIfExposed: Bool = false,
        extent: SecretFile.Extent = .oneLine
    ) throws(Problem) -> Secret<String> {
        switch source {
        case .variable(let name):
            guard let value = self.variable(name) else {
                throw Problem(message: "the environment variable '\(name)' is not set")
            }
            return Secret(value)
        case .file(let path):
            return try self.file(path, evenIfExposed: evenIfExposed, extent)
        case .external(let key):
            return try self.cached(key)
        }
    }

    package static func variable(_ name: String) -> String? {
        getenv(name).map { String(cString: $0) }
    }

    private static func file(
        _ path: String,
        evenIfExposed: Bool,
        _ extent: SecretFile.Extent
    ) throws(Problem) -> Secret<String> {
        // A pipe without a writer would block the open.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)
        guard descriptor >= 0 else {
            throw Problem(message: "the file '\(path)' cannot be opened: \(String(cString: strerror(errno)))")
        }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw Problem(message: "'\(path)' is not a regular file")
        }
        let isExposed = status.st_uid == geteuid() ? status.st_mode & 0o077 != 0 : status.st_mode & 0o007 != 0
        guard !isExposed || evenIfExposed else {
            throw Problem(message: "the file '\(path)' is readable by other users; run 'chmod 600 \(path)'")
        }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 4_096)
        while bytes.count <= SecretFile.limit {
            let count = buffer.withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress, $0.count) }
            guard count >= 0 else {
                throw Problem(message: "the file '\(path)' cannot be read: \(String(cString: strerror(errno)))")
            }
            guard count > 0 else {
                break
            }
            bytes += buffer[..<count]
        }
        do {
            return Secret(try SecretFile.text(of: bytes, extent))
        } catch {
            throw Problem(message: "the file '\(path)' cannot be used as a secret: \(error.reason)")
        }
    }
}
