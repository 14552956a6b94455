// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import ControlAPI
import ExternalSources
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// Keeps the files that are in effect, and replaces them when they change, for a leader and a follower alike.
///
/// Only one task at a time may reload.
package final class Reloader: Sendable {
    enum Outcome {
        case applied(previous: LoadedFiles)
        /// The previous files stay in effect, without the access that the refused ones no longer grant.
        case refused(reason: String, access: AccessRules?)
    }

    private struct State {
        var files: LoadedFiles {
            didSet { self.digests = FileDigests(of: self.files) }
        }
        var digests: FileDigests
        /// The change that the last check found.
        var change: String?
        /// Whether the source has stored the runbooks that are in effect.
        var isKept = false
        var listenerProblem: String?
    }

    let source: any ReloadSource
    private let state: Mutex<State>

    /// Puts `files` into effect.
    package init(_ source: any ReloadSource, files: LoadedFiles) {
        self.source = source
        self.state = Mutex(
            State(files: files, digests: FileDigests(of: files), listenerProblem: files.configuration.listenerRefusal)
        )
        source.adopt(files)
    }

    package var current: LoadedFiles {
        self.state.withLock { $0.files }
    }

    var digests: FileDigests {
        self.state.withLock { $0.digests }
    }

    /// The notice of a listener that has not opened yet; until it has, a reload may change all of its settings.
    var listenerProblem: String? {
        get { self.state.withLock { $0.listenerProblem } }
        set { self.state.withLock { $0.listenerProblem = newValue } }
    }

    /// Reloads if two checks in a row have found the same change, because editors write a file in several steps.
    func check(applying apply: (SelfhealConfiguration) throws -> Void = { _ in }) -> Outcome? {
        let change = self.source.pendingChange
        let hasSettled = self.state.withLock { state in
            defer { state.change = change }
            return change != nil && change == state.change
        }
        defer {
            if !self.state.withLock({ exchange(&$0.isKept, with: true) }) {
                self.source.keepForNextStart(self.current)
            }
        }
        return hasSettled ? self.reload(applying: apply) : nil
    }

    /// Returns `nil` if the load is postponed; `apply` can still refuse a configuration that has passed all checks.
    func reload(applying apply: (SelfhealConfiguration) throws -> Void = { _ in }) -> Outcome? {
        let previous = self.current
        let files: LoadedFiles
        do {
            files = try self.source.load(after: previous)
        } catch is ExternalLoad.Postponed {
            return nil
        } catch {
            let failure = error as? LoadFailure ?? LoadFailure(.invalid, "\(self.source.path): \(error)")
            return self.refuse(because: failure.reason, access: failure.access, from: failure.inputs)
        }
        do {
            if self.listenerProblem == nil {
                try Self.checkListener(from: previous.configuration, to: files.configuration)
            }
            try Self.checkChange(from: previous.configuration, to: files.configuration)
            try apply(files.configuration)
        } catch {
            let reason = "\(self.source.path): \(EngineError(describing: error).message)"
            return self.refuse(because: reason, access: files.access, from: files.snapshot.configuration)
        }
        self.source.adopt(files)
        self.state.withLock { ($0.files, $0.isKept) = (files, false) }
        return .applied(previous: previous)
    }

    private static func checkListener(from old: SelfhealConfiguration, to new: SelfhealConfiguration) throws {
        guard old.http?.address == new.http?.address, old.http?.port == new.http?.port else {
            throw EngineError("changing 'http: { listen: … }' needs a restart")
        }
        guard (old.http?.tls == nil) == (new.http?.tls == nil) else {
            throw EngineError("adding or removing 'http: { tls: … }' needs a restart")
        }
        _ = try ListenerTLS.load(new)
    }

    private static func checkChange(from old: SelfhealConfiguration, to new: SelfhealConfiguration) throws {
        guard old.monitorScopes.map(old.label) == new.monitorScopes.map(new.label) else {
            throw EngineError("adding, removing or renaming one of several clusters needs a restart")
        }
        try Engine.checkChange(from: old, to: new)
    }

    private func refuse(because reason: String, access: AccessRules?, from inputs: FileSnapshot.Inputs) -> Outcome {
        var files = self.current
        if let reduced = access.map(files.configuration.withdrawingAccess), reduced != files.configuration {
            files.configuration = reduced
            files.snapshot.withdrawals.append(inputs)
        }
        var reason = reason
        if access == nil {
            reason += ". 'people:' could not be read, so no access was removed"
        } else if !files.snapshot.withdrawals.isEmpty {
            reason += ". The people, roles and permissions that it removes have been removed"
        }
        files.snapshot.refusal = reason
        self.state.withLock { [files] in $0.files = files }
        return .refused(reason: reason, access: access)
    }
}

extension LoadedFiles {
    private static let rejectionsShown = 5
    private static let remedy = "For all errors, see standard error or run 'selfheal config check'."

    /// The notice of a change that was refused as a whole, until a later one is applied.
    var refusalNotice: String? {
        self.snapshot.refusal.map {
            "The changed configuration is invalid, so the previous one stays in use: \($0). \(Self.remedy)"
        }
    }

    /// The notice of a refused destination of backups, until it is fixed.
    var backupNotice: String? {
        let backup = self.configuration.backup
        return backup.refusal.map {
            "The backup settings are refused\(backup.schedule == nil ? "" : ", so \(backup.localDescription)"): \($0)"
        }
    }

    /// The notice of the unprotected settings that are turned off, until they are fixed.
    var protectionNotice: String? {
        let sentences = self.configuration.network.refusals.sorted { $0.key < $1.key }.map { consequence, errors in
            "\(consequence): \(errors.prefix(Self.rejectionsShown).joined(separator: "; "))."
        }
        return sentences.isEmpty ? nil : sentences.joined(separator: " ")
    }

    /// The notice of the runbooks that were rejected, until they are fixed.
    package var rejectionNotice: String? {
        let all = self.snapshot.rejections
        guard !all.isEmpty else {
            return nil
        }
        let more = all.count > Self.rejectionsShown ? "; and \(all.count - Self.rejectionsShown) more" : ""
        return
            "The daemon found errors in \(all.count == 1 ? "a runbook" : "\(all.count) runbooks"), and uses everything else: "
            + "\(all.prefix(Self.rejectionsShown).joined(separator: "; "))\(more). \(Self.remedy)"
    }
}
