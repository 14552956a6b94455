// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import Monitoring
import RunPorts
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import SelfhealEngine

/// Who has the store, and whether somebody holds everything back: what more than one command has to mention.
struct StoreState {
    let configuration: SelfhealConfiguration

    /// The process that drives what is driven, if one does.
    var engine: Int32? {
        StoreStatus.engine(ofStoreIn: self.configuration.storeFolder)
    }

    /// Who holds everything back, since when and why; nothing where nobody does, or where there is no store yet.
    func freeze() async -> String? {
        await self.currentFreeze()?.standing
    }

    func currentFreeze() async -> Freeze? {
        await self.read { try await FreezeStore(store: $0).current() } ?? nil
    }

    /// The time of each target's last change within the window; empty if there is no store yet.
    func lastChanges(within window: Milliseconds, before now: Instant) async -> [NodeName: Instant] {
        await self.read { try await $0.lastChanges(within: window, before: now) } ?? [:]
    }

    /// Says on standard error that everything is held back, if it is.
    func mentionFreeze() async {
        if let freeze = await self.freeze() {
            Terminal.say("\(freeze); commands that change anything are blocked until 'selfheal unfreeze'")
        }
    }

    /// What the engine is that has the store, and what to do about it.
    func holder() async -> String {
        guard let process = self.engine else {
            return "that engine has exited in the meantime; try again"
        }
        if Self.words(of: process).dropFirst().first == "serve" {
            return "that engine is 'selfheal serve', which resumes every run automatically; 'selfheal runs' lists them"
        }
        let runs = await self.read { try await $0.runs(.unfinished) } ?? []
        guard let run = runs.last else {
            return "wait until that engine has exited"
        }
        let gate =
            run.state == RunState.waitingForApproval.rawValue
            ? ", which is waiting for approval (see 'selfheal show \(run.id)')" : ""
        return "that engine is executing run \(run.id) of '\(run.runbook)'\(gate); wait for it, or stop it with "
            + "'selfheal cancel \(run.id)'"
    }

    private func read<Value: Sendable>(_ body: (any Store) async throws -> Value) async -> Value? {
        guard let store = try? SQLiteStore.open(folder: self.configuration.storeFolder, mode: .readOnly) else {
            return nil
        }
        let value = try? await body(store)
        await store.close()
        return value
    }

    /// The command line of a process; nothing where it cannot be read.
    private static func words(of process: Int32) -> [String] {
        guard case .success(let bytes) = TextFile.read("/proc/\(process)/cmdline") else {
            return []
        }
        return bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    }
}

extension Freeze {
    /// `frozen by ada since 2026-11-21 03:42:10 UTC: change 1234`.
    fileprivate var standing: String {
        "frozen by \(self.by) since \(CalendarText.utc(self.since)): \(self.because)"
    }
}
