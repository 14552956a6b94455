// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookLanguage
import RunbookSource
package import SelfhealConfiguration

extension RunbookFile {
    /// Returns the runbook that runs in place of this one in the configuration, which is usually this one.
    ///
    /// A site with two clusters and a coordinator gets the built-in actions of the failover and the failback. The plan
    /// keeps its name, so that defaults, maintenance windows and scripts apply to it. An edited copy is never replaced.
    package func variant(for configuration: SelfhealConfiguration) -> RunbookFile {
        guard let name = self.plan?.runbook, let variant = SelfhealConfiguration.failoverVariants[name],
            configuration.hasBuiltInFailover,
            EmbeddedFiles.bytes(of: "runbooks/\(name).yaml")?.elementsEqual(self.file.text.utf8) == true
        else {
            return self
        }
        var file = RunbookFile.load(BuiltinPath.prefix + variant)
        file.plan?.runbook = name
        return file
    }
}
