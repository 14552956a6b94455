// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

/// A notification channel, with the name that runbooks use.
package struct Channel: Hashable, Sendable {
    package var name: String
    package var kind: ChannelConfiguration

    package init(name: String, kind: ChannelConfiguration) {
        self.name = name
        self.kind = kind
    }
}
