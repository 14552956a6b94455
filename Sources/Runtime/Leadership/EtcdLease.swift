// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import HTTPRequests
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import Synchronization

/// A key in etcd that exists while one instance renews its lease, through etcd's JSON gateway.
///
/// The leader needs it in addition to the lease in PostgreSQL. So even two database primaries cannot have two leaders.
final class EtcdLease: Sendable {
    struct Failure: Error {
        let message: String
    }

    private let configuration: SelfhealConfiguration
    private let transfer = CurlTransfer()
    /// The id of etcd's lease, and the index of the endpoint that answered last.
    private let state = Mutex<(id: String?, endpoint: Int)>((nil, 0))

    /// Returns `nil` unless the configuration selects etcd.
    init?(_ configuration: SelfhealConfiguration) {
        guard !configuration.highAvailability.etcdEndpoints.isEmpty else {
            return nil
        }
        self.configuration = configuration
    }

    /// Creates the key of a store unless it exists, and returns whether it did.
    func acquire(store: String, as instance: String) async throws(Failure) -> Bool {
        await self.release()
        let seconds = (self.configuration.highAvailability.lease.count + 999) / 1_000
        guard let id = try await self.call("lease/grant", ["TTL": .int(seconds)])["ID"]?.stringValue else {
            throw Failure(message: "etcd granted no lease")
        }
        self.state.withLock { $0.id = id }
        let key = JSON.string(Base64.text(Array("selfheal/\(store)/leader".utf8)))
        let isAbsent: JSON = ["key": key, "target": "CREATE", "result": "EQUAL", "create_revision": "0"]
        let put: JSON = ["key": key, "value": .string(Base64.text(Array(instance.utf8))), "lease": .string(id)]
        let answer = try await self.call("kv/txn", ["compare": [isAbsent], "success": [["request_put": put]]])
        return answer["succeeded"]?.boolValue == true
    }

    /// Returns whether the lease still existed; etcd answers for an expired one without a `TTL`.
    func renew() async throws(Failure) -> Bool {
        guard let id = self.state.withLock({ $0.id }) else {
            return false
        }
        guard let result = try await self.call("lease/keepalive", ["ID": .string(id)])["result"] else {
            throw Failure(message: "etcd did not renew the lease")
        }
        return result["TTL"] != nil
    }

    /// Deletes the key; if that fails, it expires.
    func release() async {
        if let id = self.state.withLock({ $0.id.take() }) {
            _ = try? await self.call("lease/revoke", ["ID": .string(id)])
        }
    }

    /// Tries each endpoint once, starting with the one that answered last.
    private func call(_ path: String, _ body: JSON) async throws(Failure) -> JSON {
        let settings = self.configuration.highAvailability
        let endpoints = settings.etcdEndpoints
        let gateway = EtcdGateway(
            transfer: self.transfer,
            inventory: self.configuration.inventory,
            secrets: self.configuration.secrets,
            timeout: settings.lease.duration / 4
        )
        let first = self.state.withLock { $0.endpoint }
        var problems: [String] = []
        for index in endpoints.indices.map({ ($0 + first) % endpoints.count }) {
            do throws(EtcdGateway.Failure) {
                let answer = try await gateway.call(path, at: endpoints[index], body)
                self.state.withLock { $0.endpoint = index }
                return answer
            } catch {
                problems.append(error.message)
            }
        }
        throw Failure(message: "etcd is unavailable: \(problems.joined(separator: "; "))")
    }
}
