// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeZooKeeper
import Testing

@testable import LabCluster

/// Tests that start real servers.
///
/// They run serially, because three JVMs are enough for a small machine.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct LabTests {}

extension LabTests {
    @Suite struct LabLifecycleTests {
        @Test func `a new lab is healthy, and a second lab in the same directory is refused`() async throws {
            var options = Lab.options
            options.brokers = 3
            try await Lab.with(options) { cluster in
                let status = try await cluster.wait(for: .healthy)
                #expect(
                    status.sentence == "healthy: one leader, 3 of 3 serving the expected 50 znodes, same cluster id"
                )
                #expect(status.members.map(\.disk?.verdict) == [.intact, .intact, .intact])
                #expect(status.brokers.map(\.accepts) == [true, true, true])
                #expect(status.text.hasSuffix(status.sentence + "\n"))
                #expect(status.json.contains(#""verdict" : "healthy""#))

                let error = await #expect(throws: LabError.self) {
                    try await LabCluster.up(options)
                }
                #expect(error?.code == .directoryTaken)
                #expect(error?.message.contains("selfheal lab down") == true)
                try await cluster.wait(for: .healthy)
            }
        }

        @Test func `another process finds the lab by its directory`() async throws {
            try await Lab.with { cluster in
                let found = try LabCluster.open(cluster.directory)
                #expect(found.clusterID == cluster.clusterID)
                #expect(found.members.map(\.hostKey).allSatisfy { $0.hasPrefix("ssh-ed25519 AAAA") })
                try await found.wait(for: .healthy)
            }
        }

        @Test func `five members, a separate log directory and the admin server are supported`() async throws {
            var options = Lab.options
            options.members = 5
            options.separatesLogs = true
            options.hasAdminServer = true
            try await Lab.with(options) { cluster in
                try await cluster.breakNow(.data)
                let status = try await cluster.status()
                #expect(status.verdict == .quorumLost)
                #expect(status.members.map(\.disk?.verdict) == [.intact, .intact, .lost, .lost, .lost])
                try await cluster.heal()
                try await cluster.wait(for: .healthy)
                let admin = MemberClient(
                    host: cluster.members[0],
                    port: cluster.ports.admin,
                    prober: cluster.prober
                )
                try await Waiting.until("the admin server listens", within: Lab.timeLimit) {
                    () async -> Waiting.Attempt in
                    await admin.accepts() ? .done : .notYet("not yet")
                }
            }
        }

        @Test func `two labs are independent of each other`() async throws {
            try await Lab.with { first in
                try await Lab.with { second in
                    #expect(first.members[0].address != second.members[0].address)
                    try await first.breakNow(.quorum)
                    try await second.wait(for: .healthy)
                }
                try await first.wait(for: .quorumLost) { $0.serving.isEmpty }
            }
        }

        // No process outlives a lab, however it was started. The test leaves a process behind over SSH, freezes one
        // member, partitions another, and removes the service command's record of a third. `Lab.with` then looks for
        // processes with the lab's marker.
        @Test func `down ends stray and frozen processes, and those without a pid file`() async throws {
            try await Lab.with { cluster in
                let outcome = try await cluster.ssh("zk1", "setsid sleep 600 </dev/null >/dev/null 2>&1 &")
                #expect(outcome == ChildProcess.Outcome(exitStatus: 0, output: ""))
                // The login may end before the stray process has called exec.
                try await Lab.untilRunning("sleep\0600", in: cluster.directory)
                try await cluster.breakNow(.hang, members: ["zk1"])
                try await cluster.breakNow(.cut, members: ["zk2"])
                for service in [Service.zookeeper, .sshd] {
                    try Files.remove(cluster.layout.host("zk3").pidFile(service))
                }
            }
        }

        @Test func `down succeeds if there is no lab`() async throws {
            #expect(try await LabCluster.down(directory: Lab.newDirectory) == false)
        }

        @Test func `a failed start leaves nothing behind`() async throws {
            var options = Lab.options
            options.brokers = 1
            options.standInCommand = ["/bin/true"]
            options.startTimeout = .zero
            let error = await #expect(throws: LabError.self) {
                try await LabCluster.up(options)
            }
            #expect(error?.code == .timedOut || error?.code == .couldNotStart)
            #expect(Lab.processes(of: options.directory) == [])
            #expect(!Files.exists(options.directory))
        }
    }
}
