// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Testing

/// Tests an inventory that shrinks, either on purpose or by mistake.
@Suite struct InventoryLossTests {
    private func names(_ range: ClosedRange<Int>) -> [String] {
        range.map { "n\($0)" }
    }

    @Test func `removing a fifth of the nodes, or a single node, is allowed`() {
        #expect(InventoryLoss(from: self.names(1...10), to: self.names(1...8)) == nil)
        #expect(InventoryLoss(from: self.names(1...3), to: self.names(1...2)) == nil)
        #expect(InventoryLoss(from: [], to: self.names(1...2)) == nil)
        #expect(InventoryLoss(from: self.names(1...3), to: self.names(1...30)) == nil)
    }

    @Test func `a larger removal is reported with the counts, regardless of added nodes`() {
        let loss = InventoryLoss(from: self.names(1...10), to: self.names(1...7) + ["m1", "m2", "m3"])
        #expect(loss?.text.hasPrefix("3 of 10 nodes were removed from the configuration at once (n8, n9, n10)") == true)
        #expect(InventoryLoss(from: self.names(1...3), to: []) != nil)
    }
}
