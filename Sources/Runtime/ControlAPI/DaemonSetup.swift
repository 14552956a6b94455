// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// How a daemon was started, which tells a command on its machine whether the daemon can act in its place.
package struct DaemonSetup: Hashable, Sendable, Codable {
    /// The absolute path of the main configuration file.
    package let path: String
    package let environment: String?
    /// The newest format of a plan that it can run.
    package let planFormat: Int

    package init(path: String, environment: String?, planFormat: Int) {
        (self.path, self.environment, self.planFormat) = (path, environment, planFormat)
    }
}
