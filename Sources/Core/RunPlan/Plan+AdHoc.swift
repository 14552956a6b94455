// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension Plan {
    /// The runbook of every ad-hoc command, in listings and permissions; no runbook file can have this name.
    package static let adHocRunbook = "@exec"

    /// Whether `selfheal exec` built the plan.
    package var isAdHoc: Bool {
        self.runbook == Self.adHocRunbook
    }
}

extension Permission {
    /// Whether it is the permission to start ad-hoc commands, which no wildcard includes.
    package var grantsAdHocCommands: Bool {
        self.action == .start && self.resource == Plan.adHocRunbook
    }
}
