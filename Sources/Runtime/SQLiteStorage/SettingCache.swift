// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
import Synchronization

/// Settings as the one engine of a store knows them, which alone changes them: whether there is a freeze is asked before each command.
///
/// Only what is durable gets in. A value that was read while others were written is not kept: it may be older than they are.
final class SettingCache: Sendable {
    fileprivate struct State {
        var values: [String: String?] = [:]
        var changes = 0
    }

    /// Most are about one run, and asked for once.
    fileprivate static let limit = 1_000

    private let state = Mutex(State())

    /// What is known of a setting: nothing at all, that it is not there, or its value.
    func value(of key: String) -> String?? {
        self.state.withLock { $0.values[key] }
    }

    /// How many changes there were, for ``keep(_:_:since:)``.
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

    /// These were written, and are on disk.
    func change(_ settings: [StoreSetting]) {
        self.state.withLock { state in
            state.changes += 1
            for setting in settings {
                state.add(setting.key, setting.value)
            }
        }
    }

    /// Some were removed.
    func forget() {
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
