// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// The engine's cache of settings, needed because the freeze is checked before each command.
///
/// Only the engine changes settings, and only durable values are cached. A value that was read during a write is not
/// cached, because it may be stale.
package final class SettingCache: Sendable {
    fileprivate struct State {
        var values: [String: String?] = [:]
        var changes = 0
    }

    /// The cache size.
    ///
    /// Most settings belong to one run and are read once.
    fileprivate static let limit = 1_000

    private let state = Mutex(State())

    package init() {}

    /// Returns `nil` if the key is not cached, `.some(nil)` if the setting is known to be absent, or else its value.
    func value(of key: String) -> String?? {
        self.state.withLock { $0.values[key] }
    }

    /// The change count, for ``keep(_:_:since:)``.
    var changes: Int {
        self.state.withLock { $0.changes }
    }

    func keep(_ key: String, _ value: String?, since changes: Int) {
        self.state.withLock { state in
            if state.changes == changes {
                state.add(key, value)
            }
        }
    }

    /// Caches settings that are now durable.
    func change(_ settings: [StoreSetting]) {
        self.state.withLock { state in
            state.changes += 1
            for setting in settings {
                state.add(setting.key, setting.value)
            }
        }
    }

    /// Clears the cache after settings were removed.
    func discard() {
        self.state.withLock { state in
            state.changes += 1
            state.values = [:]
        }
    }
}

extension SettingCache.State {
    fileprivate mutating func add(_ key: String, _ value: String?) {
        if self.values.count >= SettingCache.limit {
            self.values = [:]
        }
        self.values[key] = .some(value)
    }
}
