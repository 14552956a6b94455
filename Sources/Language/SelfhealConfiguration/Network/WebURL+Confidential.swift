// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

extension WebURL {
    var isOnThisMachine: Bool { (IPAddress(self.host)?.description ?? self.host).isLoopbackHost }

    /// Whether a secret can be sent here: the URL uses TLS or is on this machine, and has no credentials of its own.
    package var isConfidential: Bool {
        !self.hasUserInfo && (self.isEncrypted || self.isOnThisMachine)
    }
}
