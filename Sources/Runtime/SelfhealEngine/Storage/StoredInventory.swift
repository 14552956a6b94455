// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import Synchronization

/// Decodes the inventories that stored runs share.
///
/// It keeps the last result, because reading many runs would otherwise cost the number of runs times that of nodes.
enum StoredInventory {
    private static let last = Mutex<(text: String, inventory: Inventory)?>(nil)

    static func decode(_ text: String) throws -> Inventory {
        if let last = self.last.withLock({ $0 }), last.text == text {
            return last.inventory
        }
        let inventory: Inventory = try JSONDecoding.decode(from: JSON(parsing: text))
        self.last.withLock { $0 = (text, inventory) }
        return inventory
    }
}
