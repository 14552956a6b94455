// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import SelfhealConfiguration

/// The origin of the daemon's configuration and runbooks.
package protocol ReloadSource: Sendable {
    /// The path of the main file, for messages.
    var path: String { get }
    /// A fingerprint of the changes since the last load, or `nil` if there are none; reading it must not block.
    var pendingChange: String? { get }
    /// Loads everything; a runbook that has errors keeps its version from `previous`.
    ///
    /// - Throws: ``LoadFailure``, or `ExternalLoad.Postponed` while values are being read from Vault or Consul.
    func load(after previous: LoadedFiles?) throws -> LoadedFiles
    /// Makes the process use the secrets and the log of files that have taken effect; it must not block.
    func adopt(_ files: LoadedFiles)

    /// Stores the runbooks that are in effect; the process must have locked its local directory.
    func keepForNextStart(_ files: LoadedFiles)
}

extension ReloadSource {
    package func keepForNextStart(_ files: LoadedFiles) {}
}

/// A configuration with its runbooks.
package struct LoadedFiles: Sendable {
    package var configuration: SelfhealConfiguration
    package var runbooks: [Daemon.Runbook]
    package internal(set) var snapshot = FileSnapshot()
    /// The access that the files grant, which limits the previous ones if these are refused.
    var access: AccessRules?

    package init(configuration: SelfhealConfiguration, runbooks: [Daemon.Runbook]) {
        self.configuration = configuration
        self.runbooks = runbooks
    }
}

/// A load that was refused, and whose errors have been reported.
package struct LoadFailure: Error {
    package enum Kind: Sendable {
        /// The configuration has errors.
        case invalid
        /// A file is missing, or a runbook cannot be served.
        case unusable
        /// The log cannot be written.
        case system
    }

    package let kind: Kind
    /// The first error, with its file.
    package let reason: String
    /// The access that the refused files grant, or `nil` if that is unknown.
    var access: AccessRules?
    var inputs = FileSnapshot.Inputs()

    package init(_ kind: Kind, _ reason: String) {
        self.kind = kind
        self.reason = reason
    }
}

/// The place to which the daemon logs.
package protocol LogDestination: Sendable {
    /// Creates the log file of a configuration, and returns the reason if that fails.
    func prepare(_ configuration: SelfhealConfiguration) -> String?
    func adopt(_ configuration: SelfhealConfiguration)
}
