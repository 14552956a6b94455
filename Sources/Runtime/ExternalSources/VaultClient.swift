// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunPlan
import RunVocabulary
import SSHClient

/// Reads secrets from Vault's key-value engines, and has SSH keys signed.
struct VaultClient: SourceClient {
    let session: VaultSession

    func read(_ resource: Resource) async throws(SourceFailure) -> Reading {
        switch resource {
        case .session: return Reading(refresh: try await self.session.renew())
        case .path(let path): return try await self.secret(at: path)
        case .certificate(let request): return try await self.sign(request)
        }
    }

    private func secret(at path: String) async throws(SourceFailure) -> Reading {
        let purpose = "to read '\(path)'"
        let engine = try await self.session.call("sys/internal/ui/mounts/\(path)").body(purpose)["data"]
        // Other engines create a new credential with a lease for every read.
        guard let mount = engine?["path"]?.stringValue, ["kv", "generic"].contains(engine?["type"]?.stringValue) else {
            throw SourceFailure(.refused, "'\(path)' is not in a key-value engine of Vault")
        }
        let isVersioned = engine?["options"]?["version"]?.stringValue == "2"
        let rest = path.dropFirst(mount.count)
        let route = isVersioned && !rest.hasPrefix("data/") ? "\(path.prefix(mount.count))data/\(rest)" : path
        let reply = try await self.session.call(route)
        guard reply.status != 404 else {
            throw SourceFailure(.missing, "Vault has no secret '\(path)'")
        }
        let data = try reply.body(purpose)["data"]
        let members = (isVersioned ? data?["data"] : data)?.members ?? []
        let fields = members.filter { !$0.value.isNull }.map {
            ($0.name, Secret($0.value.stringValue ?? $0.value.text))
        }
        return Reading(fields: Dictionary(fields.filter { !$0.1.reveal().isEmpty }) { first, _ in first })
    }

    private func sign(_ request: CertificateRequest) async throws(SourceFailure) -> Reading {
        let (signer, key) = (request.signer, try self.publicKey(in: request.publicKeyFile))
        let members = [
            JSONMember("public_key", .string(key)), JSONMember("cert_type", "user"),
            JSONMember("valid_principals", .string(request.user)),
        ]
        let ttl = signer.seconds.map { [JSONMember("ttl", .string("\($0)s"))] } ?? []
        let route = "\(signer.mount)/sign/\(signer.role)"
        let answer = try await self.session.call(route, .object(members + ttl))
            .body("to sign a key for '\(request.user)' at '\(route)'")
        guard let line = answer["data"]?["signed_key"]?.stringValue, let expiry = SSHCertificateIssuer.expiry(of: line)
        else {
            throw SourceFailure(.refused, "the reply of Vault at '\(route)' has no SSH certificate")
        }
        let seconds = min(Int64(clamping: expiry) - Int64(time(nil)), Int64(Int32.max))
        guard seconds > 0 else {
            throw SourceFailure(.refused, "a new certificate from Vault has already expired; check both clocks")
        }
        return Reading(
            fields: ["": Secret(line)],
            lifetime: .seconds(seconds),
            refresh: Milliseconds(seconds * 1_000 / 3)
        )
    }

    private func publicKey(in file: String) throws(SourceFailure) -> String {
        do {
            return try SecretSource.file(file).credential("the public key to sign").reveal()
        } catch {
            throw SourceFailure(.refused, "\(error.message); 'ssh-keygen -y -f KEY' prints it")
        }
    }
}
