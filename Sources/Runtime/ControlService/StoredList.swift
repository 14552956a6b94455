// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage

/// A list in the store's state that concurrent requests change one after another.
///
/// Only the store's holder writes it, so it is read once.
actor StoredList<Element: Sendable & Equatable> {
    private let store: any Store
    private let key: StateKey<[Element]>
    private var known: [Element]?
    /// Whether a request is reading or writing the store, during which the actor accepts other calls.
    private var isBusy = false
    private var waiting: [CheckedContinuation<Void, Never>] = []

    init(_ key: StateKey<[Element]>, in store: any Store) {
        self.store = store
        self.key = key
    }

    func elements() async throws -> [Element] {
        if let known = self.known {
            return known
        }
        return try await self.change { $0 }
    }

    /// Changes the list, and returns once the change is durable.
    ///
    /// `audit` describes the change from the old list to the new one, for the same transaction.
    func change<Result: Sendable>(
        _ body: @Sendable (inout [Element]) throws -> Result,
        audit: @Sendable ([Element], [Element]) throws -> [AuditRow] = { _, _ in [] }
    ) async throws -> Result {
        if self.isBusy {
            await withCheckedContinuation { self.waiting.append($0) }
        }
        self.isBusy = true
        defer {
            self.isBusy = !self.waiting.isEmpty
            if self.isBusy {
                self.waiting.removeFirst().resume()
            }
        }
        if self.known == nil {
            self.known = try await self.store.value(for: self.key) ?? []
        }
        var list = self.known ?? []
        let result = try body(&list)
        if list != self.known {
            try await self.store.set(self.key, to: list, audit: audit(self.known ?? [], list))
            self.known = list
        }
        return result
    }
}
