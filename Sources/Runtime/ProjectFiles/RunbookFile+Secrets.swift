// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
package import SelfhealConfiguration

extension RunbookFile {
    /// Returns the runbook as it may run: without the errors about secrets that the configuration supplies, and without
    /// its plan if others remain.
    package func supplied(by configuration: SelfhealConfiguration) -> RunbookFile {
        guard self.diagnostics.contains(where: \.awaitsConfiguration) else {
            return self
        }
        let clusters = [configuration] + (configuration.differsByCluster ? configuration.perCluster : [])
        var file = self
        file.diagnostics.removeAll { diagnostic in
            guard case .plainSecret(let name, let runbook)? = diagnostic.cause else {
                return false
            }
            return configuration.unreadValues.contains(UnreadValue(name, parameterOf: runbook))
                || clusters.contains { $0.supplies(name, parameterOf: runbook) }
        }
        file.plan = file.diagnostics.hasErrors ? nil : file.plan
        return file
    }
}

extension SelfhealConfiguration {
    /// Whether it gives a parameter of the runbook, or else a setting; a value with a secret's name is always a secret.
    fileprivate func supplies(_ name: String, parameterOf runbook: String?) -> Bool {
        guard let runbook else {
            return self.settings.contains { $0.name.value == name }
        }
        return (self.defaults + self.fixedParameters).contains { $0.runbook.value == runbook && $0.name.value == name }
    }
}
