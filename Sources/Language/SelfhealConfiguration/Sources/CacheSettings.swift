// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
package import RunVocabulary

/// The timing of requests to Vault or Consul, and the lifetime of their answers.
package struct CacheSettings: Hashable, Sendable {
    package var refresh = Milliseconds.minutes(1)
    /// The time for which a value can be used after it was last read.
    package var lifetime = Milliseconds.minutes(60)
    package var timeout = Milliseconds.seconds(5)

    static let keys = [
        Key(
            "refresh",
            .duration(atLeast: .seconds(1)),
            default: Self().refresh,
            "The interval at which values are read again, so that a change takes effect."
        ),
        Key(
            "cache_ttl",
            .duration(atLeast: .seconds(2)),
            default: Self().lifetime,
            "The time for which a value stays usable while the server is unavailable. It must be longer than 'refresh'."
        ),
        Key("timeout", .duration(atLeast: .seconds(1)), default: Self().timeout, "The time limit of one request."),
    ]
}
