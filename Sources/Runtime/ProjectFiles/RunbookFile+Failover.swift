// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource
package import SelfhealConfiguration

extension RunbookFile {
    /// The digests of the texts that 0.1.0 shipped, whose unedited copies get the built-in actions too.
    private static let releasedFailovers: Set<String> = [
        "sha256:572c8a6d5f59a5c905007ba2d780db8ca40abd5280e9a7572259191f8c92ecc8",
        "sha256:8551dd2809d7ac0b69dad956ab4b93b3f32adbf9910502c70f9e1379b5e69551",
    ]

    /// Returns the runbook that runs in place of this one in the configuration, which is usually this one.
    ///
    /// A site with two clusters and a coordinator gets the built-in actions of the failover and the failback. The plan
    /// keeps its name, so that defaults, maintenance windows and scripts apply to it. An edited copy is never replaced.
    package func variant(for configuration: SelfhealConfiguration) -> RunbookFile {
        guard let name = self.plan?.runbook, let variant = SelfhealConfiguration.failoverVariants[name],
            configuration.hasBuiltInFailover,
            EmbeddedFiles.bytes(of: "runbooks/\(name).yaml")?.elementsEqual(self.file.text.utf8) == true
                || Self.releasedFailovers.contains(ContentDigest(of: self.file.text.utf8).description)
        else {
            return self
        }
        var file = RunbookFile.load(BuiltinPath.prefix + variant)
        file.plan?.runbook = name
        return file
    }
}
