// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ExternalSources
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// Keeps the files that are in effect, and replaces them when they change, for a leader and a follower alike.
package final class Reloader: Sendable {
    enum Outcome {
        case applied(LoadedFiles)
        /// The previous files stay in effect, without the access that the refused ones no longer grant.
        case refused(reason: String, access: AccessRules?)
    }

    private let source: any ReloadSource
    private let changes: Mutex<FileState>
    private let files: Mutex<LoadedFiles>

    /// `state` is that of the source before `files` were loaded.
    package init(_ source: any ReloadSource, files: LoadedFiles, state: String) {
        self.source = source
        self.changes = Mutex(FileState(state))
        self.files = Mutex(files)
    }

    package var current: LoadedFiles {
        self.files.withLock { $0 }
    }

    /// Loads the files if they have changed, and returns `nil` otherwise; call it about twice a second.
    ///
    /// `apply` can still refuse a valid configuration.
    func check(applying apply: (SelfhealConfiguration) throws -> Void) -> Outcome? {
        guard self.changes.withLock({ $0.hasSettled(self.source.state) }) else {
            return nil
        }
        defer { self.changes.withLock { $0.adopt(self.source.state) } }
        do {
            let files = try self.source.load()
            try apply(files.configuration)
            self.source.adopt(files.configuration)
            self.files.withLock { $0 = files }
            return .applied(files)
        } catch is ExternalLoad.Postponed {
            return nil
        } catch {
            let access = self.source.access
            if let access {
                self.files.withLock { $0.configuration = $0.configuration.withdrawingAccess(notIn: access) }
            }
            let reason = (error as? EngineError)?.message ?? "see standard error, or run 'selfheal config check'"
            return .refused(reason: reason, access: access)
        }
    }
}
