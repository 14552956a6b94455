// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import RunPlan
import RunbookLanguage
import RunbookSource
package import SelfhealConfiguration

/// Finds the files that a backup holds besides the store.
package enum BackupFiles {
    /// Returns the configuration's files and pinned host keys, and its runbooks with those that they call and their tests.
    ///
    /// `sources` are the files that the configuration was read from. The files that it only names for their secrets
    /// are left out, and so are built-in runbooks and pipes.
    package static func paths(
        of configuration: SelfhealConfiguration,
        readFrom sources: [String],
        runbooks more: [String] = []
    ) -> [String] {
        let runbooks = (configuration.watchedRunbooks + configuration.manualRunbooks).map(\.value) + more
        let logins = configuration.spanningInventory.nodes.compactMap(\.ssh)
        let hostKeys = (logins + logins.flatMap { ($0.jumps ?? []).map(\.access) }).compactMap(\.knownHosts)
        let paths =
            sources + runbooks.filter(self.isStored).flatMap { RunbookFile.load($0).files.map(\.path) }
            + runbooks.compactMap(TestFiles.beside) + hostKeys + configuration.diagnosis.rules
        return Set(paths).filter(self.isStored).sorted()
    }

    /// Whether the path is a regular file; an inaccessible one counts, so that the backup fails instead of lacking it.
    private static func isStored(_ path: String) -> Bool {
        var status = stat()
        guard BuiltinPath.name(in: path) == nil else {
            return false
        }
        return stat(path, &status) == 0 ? status.st_mode & S_IFMT == S_IFREG : errno != ENOENT
    }
}
