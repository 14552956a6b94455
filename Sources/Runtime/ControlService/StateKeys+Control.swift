// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
import SelfhealEngine

/// The values that the control service stores.
extension StateKeys {
    static let credentials = StateKey<[Credential]>(json: StateKeys.credentialsName)
    /// The latest sign-in of each listed person at the identity provider.
    static let providerUsers = StateKey<[ProviderUser]>(json: "oidc users")
    /// The people that the configuration lists or has listed.
    static let people = StateKey<[KnownPerson]>(json: "people")
    static let idempotencyKeys = StateKey<[KeyedStart]>(json: "idempotency keys")
}
