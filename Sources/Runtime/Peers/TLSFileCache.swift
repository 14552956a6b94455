// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
package import SelfhealConfiguration
import Synchronization

/// Keeps a value that is loaded from the files of `http.tls`, until the files or the settings change.
package final class TLSFileCache<Value: Sendable>: Sendable {
    private struct Stamp: Equatable {
        let tls: HTTPSettings.TLS?
        let network: NetworkSettings
        let files: [String]
    }

    private let cached = Mutex<(stamp: Stamp, value: Value)?>(nil)

    package init() {}

    /// Returns the current value; if changed files cannot be loaded, the previous one stays in use.
    package func value(for configuration: SelfhealConfiguration, load: () throws -> Value) throws -> Value {
        let tls = configuration.http?.tls
        let stamp = Stamp(tls: tls, network: configuration.network, files: tls?.files.map(Self.state) ?? [])
        let old = self.cached.withLock { $0 }
        if let old, old.stamp == stamp {
            return old.value
        }
        let value = try old.map { (try? load()) ?? $0.value } ?? load()
        self.cached.withLock { $0 = (stamp, value) }
        return value
    }

    private static func state(of path: String) -> String {
        var status = stat()
        stat(path, &status)
        return "\(status.st_ino) \(status.st_size) \(status.st_ctim.tv_sec) \(status.st_ctim.tv_nsec)"
    }
}
