// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import RunCore
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Lists the unfinished runs that this version would end instead of continuing; it changes nothing in the store.
enum UpgradeCheck {
    static func findings(in configuration: SelfhealConfiguration, _ facts: StoreFacts) async -> [Finding] {
        guard case .there(let schema, _, let unfinished, _) = facts.state, unfinished > 0 else {
            return []
        }
        do {
            return try await StoreAccess.using(configuration, for: .reading) { store in
                var findings: [Finding] = []
                for run in try await store.runs(.unfinished) {
                    findings += await self.finding(about: run, in: store, configuration).map { [$0] } ?? []
                }
                return findings
            }
        } catch {
            // A daemon of this version has already ended such runs.
            guard schema < configuration.storeSchemaVersion else {
                return []
            }
            let detail = "the upgrade may end \(unfinished.counted("unfinished run")), which this user cannot read"
            return [Finding("runs", .unknown, detail, remedy: "run 'selfheal doctor' as the store's user")]
        }
    }

    private static func finding(
        about run: RunSummary,
        in store: any Store,
        _ configuration: SelfhealConfiguration
    ) async -> Finding? {
        do {
            let journal = try await store.journal(of: RunID(run.id), audit: configuration.auditKeys)
            return journal.difference.map {
                Finding(
                    "run \(run.id)",
                    .wrong,
                    "this version would end this run of '\(run.runbook)' as escalated (\($0))",
                    remedy: "finish or cancel it with the version that started it, "
                        + "or continue its work afterwards with 'selfheal retry \(run.id)'"
                )
            }
        } catch {
            return Finding("run \(run.id)", .wrong, EngineError(describing: error).message)
        }
    }
}
