// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Glibc
import Synchronization

/// Directories that are prepared in advance and become receipts by being renamed.
///
/// They are created while no command is waiting to start, because creating a directory can take longer than the rest of
/// starting a command. They exist only in a store whose highest term is ours.
final class SpareReceipts: Sendable {
    private struct State {
        var store: LocalReceiptStore?
        var incarnation: StoreIncarnation?
        var directories: [LocalReceipt] = []
        /// The number of spares to keep.
        ///
        /// If more commands start at once, the rest create their own directories.
        var limit = 0
        /// The number created so far, which names each one.
        var count = 0
        var isFilling = false
    }

    /// The number of spares of a daemon, which must answer bursts of alerts.
    private static let burst = 16

    private let state = Mutex(State())
    /// Held while a spare is being created.
    private let making = Mutex<Void>(())

    /// Creates the first spares, and removes those of an earlier engine.
    func prepare(_ store: LocalReceiptStore, keeping limit: Int = SpareReceipts.burst) {
        let directory = Self.directory(of: store)
        guard store.isOurs, let incarnation = store.incarnation, Self.make(directory) else {
            return
        }
        for name in ThisMachine.names(in: directory) ?? [] where !name.hasPrefix(".") {
            LocalReceipt(directory: "\(directory)/\(name)").remove()
        }
        self.state.withLock { state in
            state.store = store
            state.incarnation = incarnation
            state.directories = []
            state.limit = limit
            state.isFilling = true
        }
        self.fill()
    }

    /// Creates a spare for the next command of a sequence, if none is left.
    func replaceOne(in store: LocalReceiptStore) {
        let (isPrepared, isEmpty) = self.state.withLock { ($0.store != nil, $0.directories.isEmpty) }
        if !isPrepared {
            self.prepare(store, keeping: 1)
        } else if isEmpty {
            _ = self.making.withLock { _ in self.add() }
        }
    }

    /// Returns the cached incarnation while a spare proves that the store is unchanged, or `nil` if it must be read.
    func incarnation(of store: LocalReceiptStore) -> StoreIncarnation? {
        let (spare, incarnation) = self.state.withLock { state in
            (state.store == store ? state.directories.last : nil, state.incarnation)
        }
        return spare.flatMap { access($0.directory, F_OK) == 0 ? incarnation : nil }
    }

    func take(in store: LocalReceiptStore) -> LocalReceipt? {
        self.state.withLock { $0.store == store ? $0.directories.popLast() : nil }
    }

    /// Returns whether spares are missing and no refill is running.
    ///
    /// If so, the caller must call ``fill()``.
    func beginRefill() -> Bool {
        self.state.withLock { state in
            guard !state.isFilling, state.store != nil, state.directories.count < state.limit else {
                return false
            }
            state.isFilling = true
            return true
        }
    }

    func fill() {
        while self.making.withLock({ _ in self.add() }) {}
        self.state.withLock { $0.isFilling = false }
    }

    /// Creates one missing spare, and returns whether it did.
    private func add() -> Bool {
        guard let spare = self.next(), spare.makeSpare() else {
            return false
        }
        self.state.withLock { $0.directories.append(spare) }
        return true
    }

    /// Removes the remaining spares and stops creating new ones.
    func end() {
        let (store, directories) = self.making.withLock { _ in
            self.state.withLock { state in
                defer {
                    state.store = nil
                    state.directories = []
                }
                return (state.store, state.directories)
            }
        }
        for spare in directories {
            spare.remove()
        }
        if let store {
            rmdir(Self.directory(of: store))
        }
    }

    private func next() -> LocalReceipt? {
        self.state.withLock { state in
            guard let store = state.store, state.directories.count < state.limit else {
                return nil
            }
            state.count += 1
            return LocalReceipt(directory: "\(Self.directory(of: store))/\(state.count)")
        }
    }

    /// Returns the spares' directory, which is hidden from receipt listings.
    private static func directory(of store: LocalReceiptStore) -> String {
        "\(store.directory)/.spare"
    }

    private static func make(_ directory: String) -> Bool {
        mkdir(directory, 0o700) == 0 || errno == EEXIST
    }
}
