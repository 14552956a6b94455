// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LiveProbes
import RunStorage

extension StoredHistories {
    convenience init(
        startingWith empty: History,
        in store: any Store,
        key: @escaping @Sendable (String) -> StateKey<History>
    ) {
        self.init(
            startingWith: empty,
            load: { try await store.value(for: key($0)) },
            save: { try await store.set(key($0), to: $1) }
        )
    }
}
