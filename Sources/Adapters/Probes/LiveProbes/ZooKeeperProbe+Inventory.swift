// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
package import ProbeZooKeeper
import Probes
package import RunPlan
package import RunVocabulary

extension ZooKeeperProbe {
    /// Makes the probe for a node; `nil` if the node has no client port.
    package init?(of node: Node, in inventory: Inventory, timeout: Milliseconds) {
        guard let port = node.port(named: "client").flatMap({ UInt16(exactly: $0) }) else {
            return nil
        }
        self.init(
            address: node.host,
            clientPort: port,
            adminPort: node.port(named: "admin").flatMap { UInt16(exactly: $0) },
            chroot: inventory.zookeeperChroot ?? "",
            timeout: timeout.duration
        )
        self.dial = inventory.zookeeperEncryption.map(Self.dial)
    }

    static func dial(with encryption: TLSOptions) -> ZooKeeperDial {
        { address, port, timeout, prober throws(SocketFailure) in
            do throws(TransferError) {
                return try await EncryptedStream(address, port, encryption, timeout, prober)
            } catch {
                throw SocketFailure(outcome: error.outcome(in: .connect), peer: "\(WebURL.bracketed(address)):\(port)")
            }
        }
    }

    /// The probes for the voters that could follow this node; none if the node cannot lead.
    static func otherVoters(of node: Node, in inventory: Inventory, timeout: Milliseconds) -> [ZooKeeperProbe] {
        let votes = { (node: Node) in node.isVoter && node.has(.zookeeper) }
        guard votes(node) else {
            return []
        }
        return inventory.nodes.filter { votes($0) && $0.name != node.name }
            .compactMap { ZooKeeperProbe(of: $0, in: inventory, timeout: timeout) }
    }
}
