// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
package import RunPlan
package import RunVocabulary
import SecretSources

/// Calls etcd's JSON gateway with the settings under `endpoints`.
package struct EtcdGateway: Sendable {
    package struct Failure: Error {
        package let message: String
    }

    private let transfer: CurlTransfer
    private let inventory: Inventory
    private let secrets: ConfiguredSecrets
    private let timeout: Duration

    package init(transfer: CurlTransfer, inventory: Inventory, secrets: ConfiguredSecrets, timeout: Duration) {
        self.transfer = transfer
        self.inventory = inventory
        self.secrets = secrets
        self.timeout = timeout
    }

    /// Posts to a path such as `kv/txn`, and returns the answer.
    package func call(_ path: String, at server: String, _ body: JSON) async throws(Failure) -> JSON {
        var request = HTTPRequest(
            method: "POST",
            url: "\(server)/v3/\(path)",
            body: body.bytes,
            timeout: self.timeout,
            connectTimeout: self.timeout
        )
        let endpoint = self.inventory.endpoint(for: request.url)
        let response: HTTPResponse
        do {
            _ = try request.apply(endpoint, secrets: self.secrets)
            response = try await self.transfer.performWithLogin(request)
        } catch {
            throw Failure(message: (error as? SecretReading.Problem)?.message ?? "\(error)")
        }
        guard response.status == 200, let answer = try? JSON(parsing: response.body) else {
            // The gateway's own refusals, such as that of a certificate with a common name, are plain text.
            let text = response.etcdError ?? String(decoding: response.body, as: UTF8.self)
            let reason = text.plainOutput.prefix(200).prefix { !$0.isNewline }
            let detail = reason.isEmpty ? "" : " (\(reason))"
            throw Failure(message: "\(request.origin) answered with status \(response.status)\(detail)")
        }
        return answer
    }

    /// Proves that the cluster has a quorum and that a key may be read and written, without changing it.
    package func checkAccess(to key: String, at server: String) async throws(Failure) {
        let key = JSON.string(Base64.text(Array(key.utf8)))
        // No revision is negative, and etcd checks the permissions of both branches.
        let never: JSON = ["key": key, "target": "CREATE", "result": "LESS", "create_revision": "0"]
        let put: JSON = ["request_put": ["key": key]]
        let answer = try await self.call("kv/txn", at: server, ["compare": [never], "success": [put]])
        guard answer["header"]?["revision"] != nil else {
            throw Failure(message: "\(HTTPRequest(url: server).origin) did not answer as etcd does")
        }
    }
}
