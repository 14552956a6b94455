// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunStorage
package import RunVocabulary
package import SelfhealConfiguration

/// The rows of the outbox, as `selfheal notify queue` shows them.
package struct OutboxListing: Sendable {
    private static let headlineBytes = 200

    private let rows: [OutboxRow]
    private let expiries: [String: Milliseconds]

    /// Reads all pending rows and the latest ended ones, oldest first; a missing store has none.
    package static func read(
        _ configuration: SelfhealConfiguration,
        includingEnded: Bool
    ) async throws(EngineError) -> OutboxListing {
        let expiries = Dictionary(configuration.channels.map { ($0.name, $0.delivery.expiry) }) { first, _ in first }
        do throws(StoreError) {
            let store = try await StoreAccess.open(configuration, for: .reading)
            let pending = try await store.pendingRows()
            let ended = try await store.outbox(includingEnded ? .latest : .undelivered).filter { $0.state != .pending }
            await store.close()
            let rows = (pending + ended).filter { !$0.channel.isEmpty }.sorted { $0.number < $1.number }
            return OutboxListing(rows: rows, expiries: expiries)
        } catch {
            guard error.code == .noStore else {
                throw EngineError(describing: error)
            }
            return OutboxListing(rows: [], expiries: expiries)
        }
    }

    package var hasPending: Bool { self.rows.contains { $0.state == .pending } }

    package var lines: [String] {
        self.rows.flatMap { row -> [String] in
            let attempts = row.attempts.counted("attempt")
            let expiry = self.expiry(of: row).map { ", expires \(Self.text($0))" } ?? ""
            let receiver = ([row.channel] + row.recipients).joined(separator: " ")
            let head =
                "\(row.state.rawValue)  \(receiver)  \(row.message.id)  due \(Self.text(row.dueAt)), \(attempts)\(expiry)"
            let details = [
                row.message.headline(bytes: Self.headlineBytes), Self.problem(of: row).map { "error: \($0)" },
            ]
            return [head.printable] + details.compactMap { $0.map { "    \($0.printable)" } }
        }
    }

    package var json: JSON {
        func optional(_ text: String?) -> JSON { text.map { .string($0) } ?? .null }
        return .array(
            self.rows.map { row in
                .object([
                    JSONMember("id", .string(row.message.id)), JSONMember("channel", .string(row.channel)),
                    JSONMember("recipients", .array(row.recipients.map { .string($0) })),
                    JSONMember("state", .string(row.state.rawValue)),
                    JSONMember("incident", .string(row.message.incident)),
                    JSONMember("kind", .string(row.message.kind.rawValue)),
                    JSONMember("severity", .string(row.message.severity.rawValue)),
                    JSONMember("message", .string(row.message.fullText)),
                    JSONMember("due_at", .string(Self.text(row.dueAt))),
                    JSONMember("expires_at", optional(self.expiry(of: row).map(Self.text))),
                    JSONMember("attempts", .int(Int64(row.attempts))),
                    JSONMember("error", optional(Self.problem(of: row))),
                    JSONMember("fallback_of", optional(row.fallbackOf)),
                ])
            }
        )
    }

    private func expiry(of row: OutboxRow) -> Instant? {
        row.state == .pending ? row.dueAt + (self.expiries[row.channel] ?? ChannelPolicy().expiry) : nil
    }

    private static func problem(of row: OutboxRow) -> String? {
        switch row.state {
        case .pending: row.problem ?? row.report
        case .failed, .expired: row.report
        case .delivered, .cancelled, .grouped, .addressed: row.result.warning
        }
    }

    private static func text(_ moment: Instant) -> String {
        CivilDateTime(unixMilliseconds: moment.milliseconds).rfc3339
    }
}
