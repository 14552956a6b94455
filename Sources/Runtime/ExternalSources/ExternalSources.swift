// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
package import RunPlan
import RunVocabulary
import SecretSources
package import SelfhealConfiguration
import Synchronization

/// The process's connections to Vault and Consul.
package enum ExternalSources {
    private struct State {
        var transfer: CurlTransfer?
        /// The caches of the configuration in effect.
        var current: ServerCaches?
        /// The caches of the last load, which may still be refused.
        var candidate: ServerCaches?
    }

    private static let state = Mutex(State())
    private static let changes = Atomic(0)

    /// A number that changes whenever the configuration must be loaded again.
    package static var generation: Int { self.changes.load(ordering: .sequentiallyConsistent) }

    /// The state of each server of the configuration in effect.
    package static var statuses: [SourceStatus] {
        let current = self.state.withLock { $0.current }
        return [current?.vault?.status, current?.consul?.status].compactMap { $0 }
    }

    /// Reads the values in the configuration again, and changes ``generation`` if one of them has changed.
    package static func refresh() {
        let current = self.state.withLock { $0.current }
        current?.vault?.refreshExpanded()
        current?.consul?.refreshExpanded()
    }

    static func noteChange() {
        self.changes.wrappingAdd(1, ordering: .sequentiallyConsistent)
    }

    /// Returns `nil` if there are no servers.
    static func caches(for servers: ExternalServers) -> ServerCaches? {
        guard servers.vault != nil || servers.consul != nil else {
            return nil
        }
        return self.state.withLock { state in
            if let known = [state.current, state.candidate].compactMap({ $0 }).first(where: { $0.servers == servers }) {
                return known
            }
            let transfer = state.transfer ?? CurlTransfer()
            let caches = ServerCaches(servers, after: state.current, over: transfer)
            state.transfer = transfer
            state.candidate = caches
            return caches
        }
    }

    /// Makes secrets come from the servers of this configuration, and keeps its values and its token fresh.
    ///
    /// A daemon also keeps its SSH certificates and the secrets of its plans ready, so that it can heal in an outage.
    package static func adopt(_ configuration: SelfhealConfiguration, servingPlans plans: [Plan]? = nil) {
        let caches = self.caches(for: configuration.externalServers)
        self.state.withLock { state in
            state.current = caches
            state.candidate = nil
        }
        SecretReading.external = caches
        guard let caches else {
            return
        }
        let keys = configuration.externalKeys.union((plans ?? []).flatMap(\.externalKeys))
        let certificates = plans == nil ? [] : configuration.certificates
        caches.vault?.pin(Set(keys.filter { $0.section == "vault" }.map(\.item) + certificates + [.session]))
        caches.consul?.pin(Set(keys.filter { $0.section == "consul" }.map(\.item) + [.session]))
    }

    /// Tries the logins, the values and the SSH certificates of a configuration, and returns the results.
    package static func check(_ configuration: SelfhealConfiguration) async -> [SourceStatus] {
        self.adopt(configuration, servingPlans: [])
        let caches = self.caches(for: configuration.externalServers)
        for item in [.session] + configuration.certificates {
            await caches?.vault?.fetch(item)
        }
        await caches?.consul?.fetch(.session)
        for key in configuration.externalKeys {
            await caches?.fetch(key, retrying: false)
        }
        return self.statuses
    }

    /// Ends all requests; call it before the process exits.
    package static func shutDown() async {
        await self.state.withLock { $0.transfer }?.shutdown()
    }
}

extension SelfhealConfiguration {
    fileprivate var certificates: [Item] {
        let logins = self.clusters.flatMap(\.nodes).compactMap(\.ssh).flatMap { [$0] + ($0.jumps ?? []).map(\.access) }
        return Set(logins.compactMap(\.certificateRequest)).map { Item(resource: .certificate($0)) }
    }
}

extension Plan {
    /// The references in the secret arguments of its probes.
    fileprivate var externalKeys: [ExternalKey] {
        func keys(in json: JSON) -> [ExternalKey] {
            if let text = json.stringValue, case .external(let key) = SecretSource(reference: text) {
                return [key]
            }
            return (json.arrayValue ?? json.members?.map(\.value) ?? []).flatMap(keys)
        }
        return (try? JSONEncoding.encode(self)).map(keys) ?? []
    }
}
