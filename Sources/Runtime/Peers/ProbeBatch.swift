// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Crypto
import FoundationEssentials
import RunPlan
package import RunVocabulary
import SelfhealConfiguration
import Synchronization

/// A health check by name; the instance that runs it takes the address, the probe and the secrets from its own configuration.
package struct NamedCheck: Hashable, Sendable, Codable {
    /// The home of the node's cluster.
    package var cluster: String?
    package var node: NodeName
    package var monitor: String
    package var timeout: Milliseconds

    package init(cluster: String?, node: NodeName, monitor: String, timeout: Milliseconds) {
        self.cluster = cluster
        self.node = node
        self.monitor = monitor
        self.timeout = timeout
    }

    private enum CodingKeys: String, CodingKey {
        case cluster = "cluster"
        case node = "node"
        case monitor = "monitor"
        case timeout = "timeout"
    }
}

/// The leader's request for health checks; one without checks tests the instance itself.
struct ProbeBatch: Sendable, Codable {
    /// The result of one check, sent as soon as it is known.
    struct Result: Sendable, Codable {
        var index: Int
        var facts: [String: Fact]

        private enum CodingKeys: String, CodingKey {
            case index = "index"
            case facts = "facts"
        }
    }

    static let checkLimit = 1_000
    /// The status with which an instance refuses a batch for another ``InventoryDigest``.
    static let mismatchStatus = 409

    /// The leader's digest, which only a batch without checks may omit.
    var digest: String?
    var checks: [NamedCheck] = []

    private enum CodingKeys: String, CodingKey {
        case digest = "digest"
        case checks = "checks"
    }
}

/// Summarizes everything that decides a probe's result: the version, the inventories and the secrets in them.
final class InventoryDigest: Sendable {
    private let cached = Mutex<(clusters: [Inventory], secrets: ConfiguredSecrets, hash: String)?>(nil)

    /// Returns the digest, which is keyed so that it cannot be used to guess a password.
    func text(of configuration: SelfhealConfiguration, _ view: InstanceView) -> String? {
        let (clusters, secrets) = (configuration.clusters, configuration.secrets)
        let hash = self.cached.withLock { cached -> String? in
            // Arrays that share their storage compare in constant time, so keep the newest ones.
            if let old = cached, old.clusters == clusters, old.secrets == secrets {
                cached = (clusters, secrets, old.hash)
                return old.hash
            }
            guard let bytes = try? JSONEncoding.encode(clusters).canonicalBytes else {
                return nil
            }
            var used: [Secret<String>] = []
            let text = String(decoding: bytes, as: UTF8.self)
            let revealed = (try? secrets.reveal(text, used: &used)) ?? text
            let hash = Base64.text(Array(SHA256.hash(data: Array(revealed.utf8))))
            cached = (clusters, secrets, hash)
            return hash
        }
        guard let hash, let key = view.peerKey else {
            return nil
        }
        let version = view.instances.first { $0.id == view.own }?.version ?? ""
        return PeerSigner(key: key, context: "inventory").signature(of: "\(version) \(hash)")
    }
}
