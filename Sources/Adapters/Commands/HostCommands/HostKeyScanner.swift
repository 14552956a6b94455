// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary
package import SSHClient

/// Reads the host keys of nodes and of their jump hosts.
///
/// It works in rounds, because a host can be reached only after the keys of its jump hosts are pinned.
package struct HostKeyScanner {
    /// The result for one host.
    package struct Finding: Sendable {
        /// The host's name and address.
        package let label: String
        /// The host's name in a known-hosts file.
        package let entry: String
        package let knownHosts: String?
        package let result: Result<ScannedHostKey, SSHError>
    }

    private struct Target: Hashable {
        let name: String
        let access: SSHAccess
        let jumps: [JumpAccess]
    }

    /// The maximum number of concurrent connections, which stays below the `MaxStartups` of a shared sshd.
    private static let width = 8

    private let client: SSHClient
    private let timeout: Duration
    private var targets: [Target] = []

    /// Creates a scanner for those of the nodes that have SSH settings.
    package init(_ nodes: [Node], client: SSHClient, timeout: Duration) {
        self.client = client
        self.timeout = timeout
        var seen: Set<[String]> = []
        for node in nodes {
            guard let access = node.ssh else {
                continue
            }
            let route = (access.jumps ?? []) + [JumpAccess(name: node.name.text, access: access)]
            for (index, hop) in route.enumerated() where seen.insert(route[...index].map(\.name)).inserted {
                self.targets.append(Target(name: hop.name, access: hop.access, jumps: Array(route[..<index])))
            }
        }
    }

    /// Scans the remaining hosts that have the fewest jump hosts, or returns `nil` if none remains.
    package mutating func nextRound() async -> [Finding]? {
        guard let depth = self.targets.map(\.jumps.count).min() else {
            return nil
        }
        let round = self.targets.filter { $0.jumps.count == depth }
        self.targets.removeAll { $0.jumps.count == depth }
        let (client, timeout) = (self.client, self.timeout)
        return await withTaskGroup(of: (Int, Finding).self) { group in
            var findings: [(Int, Finding)] = []
            for (index, target) in round.enumerated() {
                if index >= Self.width, let finding = await group.next() {
                    findings.append(finding)
                }
                group.addTask { (index, await Self.scan(target, client, timeout)) }
            }
            for await finding in group {
                findings.append(finding)
            }
            return findings.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private static func scan(_ target: Target, _ client: SSHClient, _ timeout: Duration) async -> Finding {
        // A scan does not log in, so it must not need the passphrase or the agent.
        var access = target.access
        (access.passphrase, access.agent, access.jumps) = (nil, nil, target.jumps)
        var node = Node(name: NodeName(target.name), host: access.address, roles: [])
        node.ssh = access
        let host: SSHHost
        do throws(SSHHosts.Problem) {
            host = try SSHHosts().host(of: node)
        } catch {
            let failure = SSHError(.invalidHost, error.message)
            return Finding(label: target.name, entry: access.address, knownHosts: nil, result: .failure(failure))
        }
        let result: Result<ScannedHostKey, SSHError>
        do throws(SSHError) {
            result = .success(try await client.scanKey(of: host, timeout: timeout))
        } catch {
            result = .failure(error)
        }
        return Finding(label: host.label, entry: host.knownHostsName, knownHosts: host.knownHosts, result: result)
    }
}
