// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

extension WebURL {
    /// Whether a secret can be sent here: the URL uses TLS or is on this machine, and has no credentials of its own.
    package var isConfidential: Bool {
        let address = IPAddress(self.host)?.description ?? ""
        let isLocal = self.hasHost("localhost") || address == "::1" || address.hasPrefix("127.")
        return !self.hasUserInfo && (self.isEncrypted || isLocal)
    }
}
