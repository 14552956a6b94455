// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Glibc
import Synchronization

/// Folders that become receipts by getting a name.
///
/// They are made while nobody waits for a command: to make a folder can take a disk longer than all else that starting one takes. There are only some
/// where a store was got ready for them, and only while it has seen our term.
final class SpareReceipts: Sendable {
    private struct State {
        var store: LocalReceiptStore?
        var incarnation: StoreIncarnation?
        var folders: [LocalReceipt] = []
        /// How many there have been, which gives each its name.
        var count = 0
        var isFilling = false
    }

    /// What is left over when this many commands begin at once makes its folders itself.
    private static let limit = 16

    private let state = Mutex(State())
    /// Held while one is made.
    private let making = Mutex<Void>(())

    /// Makes the first ones, and takes away what an earlier engine has left.
    func prepare(_ store: LocalReceiptStore) {
        let folder = Self.folder(of: store)
        guard store.isOurs, let incarnation = store.incarnation, Self.make(folder) else {
            return
        }
        for name in ThisMachine.names(in: folder) ?? [] where !name.hasPrefix(".") {
            LocalReceipt(folder: "\(folder)/\(name)").remove()
        }
        self.state.withLock { state in
            state.store = store
            state.incarnation = incarnation
            state.folders = []
            state.isFilling = true
        }
        self.fill()
    }

    /// What the store says of itself, as long as a spare folder shows that it is the same and has seen our term; nothing where that has to be read.
    func incarnation(of store: LocalReceiptStore) -> StoreIncarnation? {
        let (spare, incarnation) = self.state.withLock { state in
            (state.store == store ? state.folders.last : nil, state.incarnation)
        }
        return spare.flatMap { access($0.folder, F_OK) == 0 ? incarnation : nil }
    }

    func take(in store: LocalReceiptStore) -> LocalReceipt? {
        self.state.withLock { $0.store == store ? $0.folders.popLast() : nil }
    }

    /// Whether some are missing, and nobody makes up for them yet; whoever is told so has to ``fill()``.
    func mayFill() -> Bool {
        self.state.withLock { state in
            guard !state.isFilling, state.store != nil, state.folders.count < Self.limit else {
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

    /// Says whether one was missing, and could be made.
    private func add() -> Bool {
        guard let spare = self.next(), spare.makeSpare() else {
            return false
        }
        self.state.withLock { $0.folders.append(spare) }
        return true
    }

    /// Takes away those that are left, and makes no more.
    func end() {
        let (store, folders) = self.making.withLock { _ in
            self.state.withLock { state in
                defer {
                    state.store = nil
                    state.folders = []
                }
                return (state.store, state.folders)
            }
        }
        for spare in folders {
            spare.remove()
        }
        if let store {
            rmdir(Self.folder(of: store))
        }
    }

    private func next() -> LocalReceipt? {
        self.state.withLock { state in
            guard let store = state.store, state.folders.count < Self.limit else {
                return nil
            }
            state.count += 1
            return LocalReceipt(folder: "\(Self.folder(of: store))/\(state.count)")
        }
    }

    /// Hidden from whoever looks through the receipts.
    private static func folder(of store: LocalReceiptStore) -> String {
        "\(store.folder)/.spare"
    }

    private static func make(_ folder: String) -> Bool {
        mkdir(folder, 0o700) == 0 || errno == EEXIST
    }
}
