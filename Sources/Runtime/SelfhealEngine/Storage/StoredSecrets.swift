// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import HostCommands
import RunActions
import RunPlan
import RunPorts
import RunStorage
import RunVocabulary
import SecretMasking

/// Keeps the secret outputs of a run in the store, encrypted with a key that the store does not have.
///
/// A retry copies those of the runs before it, which may be pruned first.
actor StoredSecrets: SecretKeeper {
    struct Row: Codable, Sendable {
        let effect: EffectID
        /// The encrypted ``Content``.
        let sealed: String

        private enum CodingKeys: String, CodingKey {
            case effect = "effect"
            case sealed = "sealed"
        }
    }

    private struct Content: Codable {
        /// Repeated here, so that a row cannot be given to another command.
        let effect: EffectID
        let status: Int
        let texts: [String: String]
        let secrets: [String]

        private enum CodingKeys: String, CodingKey {
            case effect = "effect"
            case status = "status"
            case texts = "texts"
            case secrets = "secrets"
        }
    }

    private let store: any Store
    private let keys: AuditKeys
    private let receipts: ReceiptCommandRunner
    private let run: RunID
    /// The number of rows of the run and of each run that it retries.
    private var counts: [RunID: Int] = [:]
    private var kept: [EffectID: KeptOutputs] = [:]
    private var lastWrite: Task<Void, any Error>?

    /// Reads a run's secret outputs into `secrets`; returns `nil` if its plan makes none.
    static func open(
        for binding: RunBinding,
        into secrets: RunSecrets,
        store: any Store,
        keys: AuditKeys,
        receipts: ReceiptCommandRunner
    ) async throws -> StoredSecrets? {
        guard binding.plan.regions.contains(where: { $0.states.contains(where: \.makesSecret) }) else {
            return nil
        }
        let stored = StoredSecrets(of: binding.run, store: store, keys: keys, receipts: receipts)
        try await stored.load(retrying: binding.retry, into: secrets)
        return stored
    }

    private init(of run: RunID, store: any Store, keys: AuditKeys, receipts: ReceiptCommandRunner) {
        self.run = run
        self.store = store
        self.keys = keys
        self.receipts = receipts
    }

    private func load(retrying earlier: EarlierWork?, into secrets: RunSecrets) async throws {
        var rows = try await self.rows(of: self.run)
        var (known, next) = (Set(rows.map(\.effect)), earlier?.run)
        while let run = next, self.counts[run] == nil {
            for row in try await self.rows(of: run) where known.insert(row.effect).inserted {
                try await self.append(row)
                rows.append(row)
            }
            // A pruned run ends the chain.
            next = try? await self.store.binding(of: run).retry?.run
        }
        let cipher = rows.isEmpty ? nil : try? self.keys.outputCipher(creating: false)
        for row in rows {
            guard let bytes = cipher?.open(row.sealed),
                let content: Content = try? JSONDecoding.decode(from: JSON(parsing: bytes)),
                content.effect == row.effect
            else {
                // A retry that makes a new secret does not miss the earlier one.
                if row.effect.text.hasPrefix(self.run.text + ".") || earlier?.reusesSecrets(of: row.effect) == true {
                    secrets.lose(
                        row.effect,
                        because: "\(self.keys.file(.signing)) does not have the key that encrypted it"
                    )
                }
                continue
            }
            let outputs = KeptOutputs(
                of: row.effect,
                status: content.status,
                texts: Secret(content.texts),
                secrets: content.secrets
            )
            self.kept[row.effect] = outputs
            secrets.add(outputs.secretTexts, of: row.effect)
        }
    }

    private func rows(of run: RunID) async throws -> [Row] {
        var rows: [Row] = []
        while let row = try await self.store.value(for: StateKeys.secretOutputs(rows.count, of: run)) {
            rows.append(row)
        }
        self.counts[run] = rows.count
        return rows
    }

    /// Writes the rows in the order of their numbers, so that a crash leaves no gap.
    private func append(_ row: Row) async throws {
        let key = StateKeys.secretOutputs(self.counts[self.run, default: 0], of: self.run)
        self.counts[self.run, default: 0] += 1
        let write = Task { [store = self.store, previous = self.lastWrite] in
            try await previous?.value
            try await store.set(key, to: row)
        }
        self.lastWrite = write
        try await write.value
    }

    /// Deletes the secrets of a run that cannot be retried, and those of the runs before it.
    func delete() async throws {
        for (run, count) in self.counts {
            for number in (0..<count).reversed() {
                try await self.store.set(StateKeys.secretOutputs(number, of: run), to: nil)
            }
        }
    }

    // MARK: Port

    func prepare() throws {
        _ = try self.keys.outputCipher(creating: true)
    }

    func keep(_ outputs: KeptOutputs) async throws {
        let content = Content(
            effect: outputs.effect,
            status: outputs.status,
            texts: outputs.texts.reveal(),
            secrets: outputs.secrets
        )
        guard let cipher = try self.keys.outputCipher(creating: true) else {
            throw EngineError("\(self.keys.file(.signing)) is missing")
        }
        let sealed = try cipher.seal(Array(JSONEncoding.encode(content).text.utf8))
        try await self.append(Row(effect: outputs.effect, sealed: sealed))
        self.kept[outputs.effect] = outputs
    }

    func outputs(of effect: EffectID) -> KeptOutputs? {
        self.kept[effect]
    }

    func removeOutput(of act: Action, on node: Node?) async -> Bool {
        await self.receipts.removeOutput(of: act, on: node)
    }
}
