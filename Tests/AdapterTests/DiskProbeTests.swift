// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

/// The probes that read the disk of a broker or a ZooKeeper member, through a real sshd.
@Suite struct DiskProbeTests {
    private static let own = "version=1\nnode.id=2\ncluster.id=c1\n"

    /// Serves a home directory with these files; `login` runs before each command.
    private func withHost(
        _ files: [String: String],
        login: String = ":",
        _ body: (Node) async throws -> Void
    )
        async throws
    {
        let home = FileManager.default.temporaryDirectory.appending(path: "selfheal-disk-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: home) }
        for (path, text) in files {
            let file = home.appending(path: path)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try Data(text.utf8).write(to: file)
        }
        let server = try await TestServer(
            options: [#"ForceCommand \#(login); sh -c "$SSH_ORIGINAL_COMMAND""#],
            home: home.path
        )
        defer { withExtendedLifetime(server) {} }
        var node = Node(name: "alpha", host: "127.0.0.1", roles: [])
        (node.id, node.dataDir) = (2, home.path)
        node.ports["client"] = Int(server.port)
        node.ssh = SSHAccess(
            address: "127.0.0.1",
            port: Int(server.port),
            user: NSUserName(),
            hostKeys: [try server.hostKey().description],
            identityFile: server.file("user").path
        )
        try await body(node)
    }

    @Test func `a broker has its data only if every directory has its ids`() async throws {
        let files = [
            "own/meta.properties": Self.own, "old one/meta.properties": "#comment\r\nbroker.id=2\r\n",
            "new/lost+found/file": "", "blank/meta.properties": "", "logs/pay-0/0.log": "", "file": "",
            "broken/meta.properties/file": "", "node/meta.properties": "node.id=21\ncluster.id=c1\n",
            "cluster/meta.properties": "node.id=2\ncluster.id=c2\n",
        ]
        let rows: [(directories: [String], hasData: Bool?, says: String)] = [
            (["own", "old one"], true, "old one has its data, on /"), (["own", "new"], false, "new is empty, on /"),
            (["own", "absent"], nil, "absent does not exist"), (["new", "file"], nil, "file cannot be read"),
            (["broken"], nil, "cannot be read"), (["blank"], nil, "has no node id"),
            (["logs"], nil, "has partitions but no meta.properties"), (["node"], nil, "belongs to node 21"),
            (["own", "cluster"], nil, "belongs to cluster 'c2'"), ([], nil, "set the label 'log_dirs'"),
        ]
        try await self.withHost(files, login: "export QUOTING_STYLE=c BLOCK_SIZE=human-readable") { host in
            for row in rows {
                var node = host
                node.labels["log_dirs"] = row.directories.map { "\(host.dataDir ?? "")/\($0)" }.joined(separator: ", ")
                let facts = try await ProbeFixture.healthCheck(.generic(ProbeCall(.kafkaStorage, [:])), at: node)
                #expect(facts["has_data"] == row.hasData.map(Fact.bool), "\(facts)")
                #expect(facts.problemText.isEmpty == (row.hasData != nil), "\(facts)")
                #expect(facts[row.hasData == nil ? "problem" : "details"]?.text.contains(row.says) == true, "\(facts)")
            }
        }
    }

    @Test func `a failed reading of a member's disk is repeated`() async throws {
        try await self.withHost(["myid": "2"], login: #"! mkdir "$HOME/failed" || exit 1"#) { node in
            let facts = try await ProbeFixture.healthCheck(.zookeeper([.diskEpoch]), at: node)
            #expect(facts["data"] == .string("lost"), "\(facts)")
        }
    }
}
