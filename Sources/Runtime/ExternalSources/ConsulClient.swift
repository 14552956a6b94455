// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import RunPlan
import RunVocabulary
import SelfhealConfiguration

/// Reads keys from Consul.
struct ConsulClient: SourceClient {
    let settings: ConsulSettings
    let transfer: CurlTransfer
    /// The source of the token, if that is in Vault.
    let vault: ValueCache?

    func read(_ resource: Resource) async throws(SourceFailure) -> Reading {
        guard case .path(let key) = resource else {
            _ = try await self.get("status/leader", "to name its leader")
            return Reading()
        }
        guard let body = try await self.get("kv/\(key)", "to read '\(key)'") else {
            throw SourceFailure(.missing, "Consul has no key '\(key)'")
        }
        // A value that was written from a file ends in a line break.
        guard let text = String(validating: body.last == 0x0A ? body.dropLast() : body[...], as: UTF8.self) else {
            throw SourceFailure(.refused, "the value of '\(key)' in Consul is not UTF-8")
        }
        return Reading(fields: ["": Secret(text)])
    }

    /// Returns `nil` for status 404.
    private func get(_ path: String, _ purpose: String) async throws(SourceFailure) -> [UInt8]? {
        let token = try await self.token()
        let datacenter = self.settings.datacenter.map { "&dc=\($0)" } ?? ""
        let request = HTTPRequest(
            url: "\(self.settings.url)/v1/\(path)?raw\(datacenter)",
            headers: token.map { [HTTPHeader("X-Consul-Token", $0.reveal())] } ?? [],
            timeout: self.settings.caching.timeout.duration,
            tls: self.settings.tls
        )
        let response = try await self.transfer.ask("Consul", request)
        guard response.status == 200 || response.status == 404 else {
            throw SourceFailure(
                "Consul refused \(purpose)",
                status: response.status,
                detail: String(decoding: response.body, as: UTF8.self),
                hiding: token.map { [$0] } ?? []
            )
        }
        return response.status == 200 ? response.body : nil
    }

    private func token() async throws(SourceFailure) -> Secret<String>? {
        guard case .external(let key) = self.settings.token else {
            return try self.settings.token?.credential("the token for Consul")
        }
        await self.vault?.fetch(key.item)
        switch self.vault?.value(of: key.item) {
        case .success(let token): return token
        case .failure(let failure):
            throw SourceFailure(.outage, "the token for Consul is unavailable: \(failure.message)")
        case nil: throw SourceFailure(.outage, "the token for Consul needs a valid section 'vault'")
        }
    }
}
