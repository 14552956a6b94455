// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Testing

/// Tests a configuration that has lost many of its nodes.
@Suite struct InventoryLossFreezeTests {
    @Test func `losing many nodes causes one freeze, even if the next engine detects it`() async throws {
        let fixture = Fixture()
        var configuration = fixture.configuration
        configuration.inventory.nodes = (1...6).map { Node(name: NodeName("n\($0)"), host: "n\($0)", roles: []) }
        let first = try Engine.open(configuration)
        #expect(try await first.compareNodes() == nil)
        configuration.inventory.nodes.removeLast()
        try first.reconfigure(configuration)
        #expect(try await first.compareNodes() == nil)
        await first.close()

        configuration.inventory.nodes.removeLast(3)
        let second = try Engine.open(configuration)
        let freeze = try #require(try await second.compareNodes())
        #expect(freeze.because.hasPrefix("3 of 5 nodes were removed from the configuration at once (n3, n4, n5)"))
        #expect(try await second.freeze() == freeze)
        #expect(try await second.compareNodes() == nil)

        configuration.inventory.nodes = []
        try second.reconfigure(configuration)
        #expect(try await second.compareNodes()?.because.hasPrefix("2 of") == true)
        #expect(try await second.activeFreezes().all.count == 2)
        await second.close()
    }

    @Test func `an operator can freeze beside the daemon, which lifts only its own freeze`() async throws {
        let fixture = Fixture()
        var configuration = fixture.configuration
        configuration.inventory.nodes = (1...3).map { Node(name: NodeName("n\($0)"), host: "n\($0)", roles: []) }
        let first = try Engine.open(configuration)
        _ = try await first.compareNodes()
        configuration.inventory.nodes = []
        try first.reconfigure(configuration)
        let own = try #require(try await first.compareNodes())
        _ = try await first.changeFreezes(.freeze(because: "manual repair"), by: "ada")
        await first.close()

        let second = try Engine.open(configuration)
        #expect(try await second.activeFreezes().all.map(\.by) == [Engine.daemonName, "ada"])
        try await second.endTakeover(own)
        #expect(try await second.activeFreezes().all.map(\.by) == ["ada"])
        _ = try await second.changeFreezes(.unfreeze, by: "ada")
        #expect(try await second.freeze() == nil)
        await second.close()
    }
}
