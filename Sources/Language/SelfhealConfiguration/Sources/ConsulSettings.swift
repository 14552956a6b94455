// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

package struct ConsulSettings: Hashable, Sendable {
    package var url: String
    package var token: SecretSource?
    package var authorities: String?
    package var datacenter: String?
}

extension SelfhealConfiguration {
    package var consul: ConsulSettings? { nil }
}
