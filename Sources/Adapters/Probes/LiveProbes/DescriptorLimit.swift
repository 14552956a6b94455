// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import Probes

/// Raises this process's limit on open files.
///
/// Most systems default to 1,024 and let a process raise it. We raise it to what the inventory may need.
package enum DescriptorLimit {
    /// The descriptors for the store, operator sockets, channels and local commands.
    private static let base: UInt64 = 256
    /// The maximum per node: eight command connections, plus probes.
    private static let most: UInt64 = 12
    /// The number of concurrent probe sockets, which is needed in addition to one command connection per node.
    private static let probes = UInt64(SocketProber.Limits().sockets)

    package struct Shortage: Error, Hashable, CustomStringConvertible {
        package let nodes: Int
        package let needed: UInt64
        package let allowed: UInt64

        package var description: String {
            """
            \(self.nodes) nodes need \(self.needed) open files and connections at once, but this process is limited to \(self.allowed); raise \
            its hard limit: LimitNOFILE=\(self.needed) in its systemd unit, 'nofile' in /etc/security/limits.conf, or 'ulimit -Hn' as root
            """
        }
    }

    /// Raises the limit to what this many nodes may need, up to the hard limit.
    ///
    /// - Throws: ``Shortage`` if the hard limit does not allow one connection per node plus the usual probes.
    package static func raise(forNodes nodes: Int) throws(Shortage) {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return }
        let wanted = try self.wanted(forNodes: nodes, soft: UInt64(limit.rlim_cur), hard: UInt64(limit.rlim_max))
        guard let wanted else { return }
        limit.rlim_cur = rlim_t(wanted)
        // This cannot fail below the hard limit. If it does, the shortage is reported where a descriptor is needed.
        _ = setrlimit(resource, &limit)
    }

    /// Returns the soft limit to set, or `nil` if the current one is enough.
    package static func wanted(forNodes nodes: Int, soft: UInt64, hard: UInt64) throws(Shortage) -> UInt64? {
        let count = UInt64(max(nodes, 0))
        let needed = self.base + count + min(count, self.probes)
        guard hard >= needed else {
            throw Shortage(nodes: nodes, needed: needed, allowed: hard)
        }
        let wanted = min(self.base + self.most * count, hard)
        return wanted > soft ? wanted : nil
    }
}
