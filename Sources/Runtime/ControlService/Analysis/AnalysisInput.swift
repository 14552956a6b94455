// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookCompiler

/// A plan with the values and nodes that the verifier and the simulator need.
struct AnalysisInput: Hashable, Sendable, Codable {
    var plan: Plan
    let parameters: [String: Fact]
    let inventory: Inventory
    var waivers = Waivers()
}
