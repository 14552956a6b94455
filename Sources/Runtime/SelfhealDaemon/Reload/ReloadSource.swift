// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import SelfhealConfiguration

/// The origin of the daemon's configuration and runbooks.
package protocol ReloadSource: Sendable {
    /// A text that changes when a file changes or a reload is requested; reading it must not block.
    var state: String { get }
    /// The access that the last load found, even if it failed, or `nil` if that is unknown.
    var access: AccessRules? { get }
    /// Loads everything.
    ///
    /// If it throws, the errors have been reported, unless the load is only postponed.
    func load() throws -> LoadedFiles
    /// Makes the process use the secrets and the log of a configuration that has taken effect; it must not block.
    func adopt(_ configuration: SelfhealConfiguration)
}

/// A configuration with its runbooks.
package struct LoadedFiles: Sendable {
    package var configuration: SelfhealConfiguration
    package var runbooks: [Daemon.Runbook]

    package init(configuration: SelfhealConfiguration, runbooks: [Daemon.Runbook]) {
        self.configuration = configuration
        self.runbooks = runbooks
    }
}

/// The reason that files were not loaded.
package enum LoadFailure: Error {
    /// The configuration has errors.
    case invalid
    /// A file is missing, or a runbook cannot be served.
    case unusable
    /// The log cannot be written.
    case system
}

/// The place to which the daemon logs.
package protocol LogDestination: Sendable {
    /// Creates the log file of a configuration, and returns the reason if that fails.
    func prepare(_ configuration: SelfhealConfiguration) -> String?
    func adopt(_ configuration: SelfhealConfiguration)
}
