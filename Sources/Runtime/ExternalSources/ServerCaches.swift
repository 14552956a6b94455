// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
import SecretSources
import SelfhealConfiguration

/// The caches for one version of the sections `vault` and `consul`.
final class ServerCaches: ExternalSecrets {
    let servers: ExternalServers
    let vault: ValueCache?
    let consul: ValueCache?

    /// Creates the caches, and takes over those of `old` whose settings are unchanged.
    init(_ servers: ExternalServers, after old: ServerCaches?, over transfer: CurlTransfer) {
        let keepsVault = old?.servers.vault == servers.vault
        let vault =
            keepsVault
            ? old?.vault
            : servers.vault.map {
                let client = VaultClient(session: VaultSession($0, over: transfer))
                return ValueCache("vault", client, $0.caching) { ExternalSources.noteChange() }
            }
        self.servers = servers
        self.vault = vault
        self.consul =
            keepsVault && old?.servers.consul == servers.consul
            ? old?.consul
            : servers.consul.map {
                let client = ConsulClient(settings: $0, transfer: transfer, vault: vault)
                return ValueCache("consul", client, $0.caching) { ExternalSources.noteChange() }
            }
    }

    func cache(for key: ExternalKey) -> ValueCache? {
        if case .vault = key { self.vault } else { self.consul }
    }

    func cached(_ key: ExternalKey) throws(SecretReading.Problem) -> Secret<String> {
        do {
            return try self.value(of: key.item, in: self.cache(for: key), section: key.section)
        } catch {
            throw SecretReading.Problem(message: "'${\(key.name)}' cannot be read: \(error.message)")
        }
    }

    func fetch(_ key: ExternalKey, retrying: Bool) async {
        await self.cache(for: key)?.fetch(key.item, retrying: retrying)
    }

    func certificate(for request: CertificateRequest) throws(SecretReading.Problem) -> String {
        let item = Item(resource: .certificate(request))
        self.vault?.wait(for: item)
        return try self.value(of: item, in: self.vault, section: "vault").reveal()
    }

    private func value(
        of item: Item,
        in cache: ValueCache?,
        section: String
    ) throws(SecretReading.Problem) -> Secret<String> {
        guard let cache else {
            throw SecretReading.Problem(message: "the configuration has no section '\(section)'")
        }
        switch cache.value(of: item) {
        case .success(let value): return value
        case .failure(let failure): throw SecretReading.Problem(message: failure.message)
        case nil: throw SecretReading.Problem(message: "the first request for it has not ended yet")
        }
    }
}
