// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Starts each building block manually in each state of a move, with real etcd and sshd, and judges by the hosts.
@Suite struct SingleWriterTests {
    struct State: CustomTestStringConvertible {
        let testDescription: String
        var active: String?
        var lock: String?
        var isUnreadable = false
        let fenced: Set<String>

        /// The cluster that may get writes without a question, if there is one.
        var writer: String? { self.lock == nil && !self.isUnreadable ? self.active ?? "east" : nil }
    }

    private static let states = [
        State(testDescription: "before any move", fenced: ["west"]),
        State(testDescription: "locked", lock: "move-1", fenced: ["west"]),
        State(testDescription: "behind the fence", lock: "move-1", fenced: ["east", "west"]),
        State(testDescription: "halfway", lock: "move-1", fenced: ["east"]),
        State(testDescription: "recorded", active: "west", lock: "move-1", fenced: ["east"]),
        State(testDescription: "after a failover", active: "west", fenced: ["east"]),
        State(testDescription: "after a failback", active: "east", fenced: ["west"]),
        State(testDescription: "after an incomplete rollback", active: "east", fenced: ["east", "west"]),
        State(testDescription: "without a coordinator", active: "west", isUnreadable: true, fenced: ["east"]),
    ]

    /// The words of each command, and the line that it logs if it is sent.
    private static func commands(for cluster: String, in directory: String) -> [(words: [String], line: String)] {
        func block(_ name: String, _ parameters: String...) -> [String] {
            ["run", "builtin:failover_\(name)"] + (parameters + ["datacenter=\(cluster)"]).flatMap { ["--param", $0] }
        }
        let other = cluster == "east" ? "west" : "east"
        return [
            (block("fence", "action=unfence", "site_folder=\(directory)"), "unfence \(cluster)"),
            (
                block("clients", "action=switch", "clients=producers", "site_folder=\(directory)"),
                "switch producers \(cluster) 100"
            ),
            (
                ["run", "builtin:failover_mirror", "--param", "action=start", "--param", "datacenter=\(other)"],
                "mirror into \(other)"
            ),
            (
                ["exec", "--node", "control", "--effect", "changes", "--", "\(directory)/unfence", cluster],
                "unfence \(cluster)"
            ),
            (
                ["exec", "--node", "control", "--effect", "changes", "--", "\(directory)/nft", "delete table inet"]
                    + ["selfheal_fence_\(cluster)"],
                "nft selfheal_fence_\(cluster)"
            ),
        ]
    }

    private static func site(_ project: Project, _ server: TestServer, _ coordinator: Coordinator) throws {
        let directory = project.directory
        func cluster(_ name: String, port: Int) -> String {
            """
              \(name):
                kafka_brokers: [{ name: \(name)1, host: 127.0.0.1, port: \(port), id: 1 }]
                nodes: [{ name: \(name)-mirror, host: 127.0.0.1, machine: \(name), roles: [mirror] }]
                services: { mirror_maker: { start: [sh, -c, 'echo mirror into \(name) >>\(directory)/log'], stop: ['true'] } }
            """
        }
        let configuration = """
            cluster: { name: site, nodes: [{ name: control, host: 127.0.0.1, roles: [failover_control] }] }
            clusters:
            \(cluster("east", port: 1))
            \(cluster("west", port: 2))
            multi_datacenter: { coordination: { primary_dc: east, secondary_dc: west, \(coordinator.keys()) } }
            settings: { fence_method: program, switch_method: program }
            \(try server.configuration())
            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: directory)
        let programs = [
            "fence": "touch fenced-$1", "unfence": "rm -f fenced-$1; echo unfence $1 >>log",
            "is-fenced": "test -e fenced-$1", "switch": "echo switch $* >>log", "nft": "echo nft $2 >>log",
        ]
        for (name, line) in programs {
            let path = try Selfheal.write("#!/bin/sh\ncd \(directory)\n\(line)\n", name, in: directory)
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: path)
        }
    }

    @Test(.serialized, arguments: Self.states)
    func `no block sends records to a second cluster without a question`(state: State) async throws {
        let (project, coordinator) = (try Project([:]), try await Coordinator(.etcd))
        let server = try await TestServer.withOwnHome(project)
        try Self.site(project, server, coordinator)
        for (key, value) in [("active", state.active.map { #"{"datacenter": "\#($0)"}"# }), ("lock", state.lock)] {
            if let value { try await coordinator.put(key, value) }
        }
        if state.isUnreadable { coordinator.stop() }
        for cluster in ["east", "west"] {
            for (words, line) in Self.commands(for: cluster, in: project.directory) {
                for name in state.fenced { _ = try Selfheal.write("", "fenced-\(name)", in: project.directory) }
                _ = try Selfheal.write("", "log", in: project.directory)
                let run = try Running(words.prefix(1) + project.arguments([]) + words.dropFirst())
                guard cluster != state.writer else {
                    let result = try await run.end()
                    #expect(result.status == 0 && project.text("log") == "\(line)\n", "\(words): \(result)")
                    continue
                }
                try await run.says("selfheal resume")
                #expect(project.text("log") == "", "\(words)")
                let id = String(try #require(run.complaint.firstMatch(of: /resume\s+(\d{8}-\S+?)\.?\s/)?.1))
                let isAccepted = state.active == "west" && state.writer != nil
                try #require(try await project.run(isAccepted ? "resume" : "cancel", id).status == 0)
                _ = try await run.end()
                #expect(project.text("log") == (isAccepted ? "\(line)\n" : ""), "\(words)")
            }
        }
        withExtendedLifetime(server) {}
    }
}
