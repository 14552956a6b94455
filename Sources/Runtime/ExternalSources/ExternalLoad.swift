// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
package import SelfhealConfiguration
import Synchronization

/// Provides the values of Vault and Consul to one load of the configuration.
package final class ExternalLoad: Sendable {
    /// The error of a load that lacks values which are being read; ``ExternalSources/generation`` changes when they are.
    package struct Postponed: Error {
        package init() {}
    }

    private let waits: Bool
    private let pending = Mutex<[(cache: ValueCache, item: Item)]>([])

    /// With `waits`, the load blocks its thread until the servers have answered, which only a command's start may do.
    package init(waits: Bool) {
        self.waits = waits
    }

    /// Whether the load lacked a value that is still being read.
    package var isPostponed: Bool {
        self.pending.withLock { !$0.isEmpty }
    }

    package var reader: ConfigurationSources.ExternalReader {
        { key, servers in
            switch self.value(of: key, from: servers, .expanded) {
            case .success(let value): .success(value.reveal())
            case .failure(let failure): .failure(.init(reason: failure.message))
            case nil: .failure(.init(reason: "it has not been read yet"))
            }
        }
    }

    /// Requests the secrets that are read from the cache when they are needed; a failure is reported at that time.
    package func prefetch(for configuration: SelfhealConfiguration) {
        for key in configuration.externalKeys {
            _ = self.value(of: key, from: configuration.externalServers, .onDemand)
        }
    }

    /// Waits until the values that the load lacked have been requested.
    package func finish() async {
        for (cache, item) in self.pending.withLock({ $0 }) {
            await cache.fetch(item)
        }
    }

    private func value(
        of key: ExternalKey,
        from servers: ExternalServers,
        _ use: ValueCache.Use
    ) -> Result<Secret<String>, SourceFailure>? {
        guard let cache = ExternalSources.caches(for: servers)?.cache(for: key) else {
            return nil
        }
        if self.waits {
            cache.wait(for: key.item)
        }
        let value = cache.value(of: key.item, use, postponingLoad: true)
        if value == nil {
            self.pending.withLock { $0.append((cache, key.item)) }
        }
        return value
    }
}
