// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// How a daemon was started, which tells a command on its machine whether the daemon can act in its place.
package struct DaemonSetup: Hashable, Sendable, Codable {
    /// The absolute path of the main configuration file on the caller's machine.
    package var path: String
    package let environment: String?
    /// The version of its program, or `nil` if it does not say.
    package let version: String?

    package init(path: String, environment: String?, version: String) {
        (self.path, self.environment, self.version) = (path, environment, version)
    }
}
