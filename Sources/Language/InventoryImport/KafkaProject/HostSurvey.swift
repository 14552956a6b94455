// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The login that `init --kafka` was given, and the servers that it found on the hosts.
package struct HostSurvey: Sendable {
    /// The settings of all nodes; its address is unused.
    package let login: SSHAccess
    package var processes: [NodeName: Result<ServerProcess, ServerProcess.Unknown>] = [:]

    package init(login: SSHAccess) {
        self.login = login
    }
}
