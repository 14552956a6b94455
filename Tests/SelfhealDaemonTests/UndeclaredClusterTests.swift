// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProjectFiles
import RunPlan
import RunbookSource
import SelfhealConfiguration
import Testing

/// Tests that no watched runbook selects from a default cluster without nodes.
@Suite struct UndeclaredClusterTests {
    @Test(arguments: ["", ", cluster: east"], [false, true])
    func `a selector needs a cluster if another has one and there is no default`(
        cluster: String,
        hasDefault: Bool
    ) throws {
        let directory = try Service.directory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try """
        runbook: mixed
        autonomy: observe
        targets: { near: { role: web\(cluster) }, far: { role: web, cluster: west } }
        triggers: [{ cron: "0 3 * * *" }]
        steps: [{ id: a, probe: { targets: near + far, tcp: { port: main } } }]
        """.write(toFile: "\(directory)/mixed.yaml", atomically: true, encoding: .utf8)
        try """
        \(hasDefault ? "cluster: { nodes: [{ name: d1, host: 127.0.0.1, port: 3, roles: [web] }] }" : "")
        clusters:
          east: { nodes: [{ name: e1, host: 127.0.0.1, port: 1, roles: [web] }] }
          west: { nodes: [{ name: w1, host: 127.0.0.1, port: 2, roles: [web] }] }
        watch: { runbooks: [mixed.yaml] }
        """.write(toFile: "\(directory)/selfheal.yaml", atomically: true, encoding: .utf8)
        let found = RunbookFile.loadToCheck("\(directory)/selfheal.yaml", ConfigurationSources(environment: [:]))
            .diagnostics
        let errors = found.filter { $0.severity == .error }.map { "\($0.message) \($0.help ?? "")" }
        #expect(errors.count == (cluster.isEmpty && !hasDefault ? 1 : 0), "\(errors)")
        #expect(errors.allSatisfy { $0.contains("'near' selects from") && $0.contains("one of east, west") })
    }

    @Test func `no built-in runbook mixes the two kinds of selectors`() throws {
        for name in RunbookLibrary.entries.map(\.name) {
            let plan = try #require(RunbookFile.load("builtin:\(name)").plan)
            #expect(!plan.spansClusters || !plan.selectsOwnNodes, "\(name)")
        }
    }
}
