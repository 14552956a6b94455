// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The Kafka brokers that have a znode under `/brokers/ids`.
package enum BrokerRegistrations: Hashable, Sendable {
    case found(clusterID: String, ids: Set<Int32>)
    /// The member serves, and its tree lacks this znode.
    case missing(path: String)
    /// An ACL forbids the read.
    case forbidden(ZooKeeperSessionError)
    case failed(ZooKeeperSessionError)

    /// Whether every other member would give the same answer.
    package var isConclusive: Bool { if case .failed = self { false } else { true } }
}

extension ZooKeeperProbe {
    /// Reads the registrations through a new session, which only a member with a quorum grants.
    package func registrations(using prober: SocketProber) async -> BrokerRegistrations {
        do throws(ZooKeeperSessionError) {
            var session = try await ZooKeeperSession.open(
                address: self.address,
                port: self.clientPort,
                dial: self.dial,
                timeout: self.timeout,
                using: prober
            )
            let answer = await session.registrations(under: self.chroot)
            // The answer is valid even if closing the session fails.
            try? await session.close()
            return answer
        } catch {
            return .failed(error)
        }
    }
}

extension ZooKeeperSession {
    fileprivate mutating func registrations(under chroot: String) async -> BrokerRegistrations {
        let path = "\(chroot)/brokers/ids"
        do throws(ZooKeeperSessionError) {
            // A follower answers reads from its own copy, which may be behind.
            try await self.sync()
            guard let clusterID = try await self.clusterID(under: chroot) else {
                return .missing(path: "\(chroot)/cluster/id")
            }
            let names = try await self.children(of: path)
            return .found(clusterID: clusterID, ids: Set(names.compactMap { Int32($0) }))
        } catch {
            if error.reason == .refused(.noNode) {
                return .missing(path: path)
            }
            return error.reason == .refused(.noAuthorization) ? .forbidden(error) : .failed(error)
        }
    }
}
