// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunStorage
import RunVocabulary
import Synchronization

/// Caches the encodings that runs share.
///
/// Encoding a thousand nodes would otherwise dominate the start of a run.
final class EncodingCache: Sendable {
    private struct State {
        var inventory: (value: Inventory, text: SharedText)?
        /// By the name of the runbook.
        var plans: [String: (plan: Plan, text: PlanText)] = [:]
    }

    struct PlanText {
        let digest: String
        /// Canonical JSON.
        let bytes: [UInt8]
    }

    /// The maximum number of cached runbooks.
    ///
    /// Few runbooks are triggered.
    private static let limit = 100

    private let state = Mutex(State())

    func removeAll() {
        self.state.withLock { $0 = State() }
    }

    func text(of inventory: Inventory) throws -> SharedText {
        // Compare outside the lock. Values that share storage compare equal immediately.
        if let known = self.state.withLock({ $0.inventory }), known.value == inventory {
            return known.text
        }
        let bytes = try JSONEncoding.encode(inventory).canonicalBytes
        let text = SharedText(
            digest: ContentDigest(of: bytes).description,
            body: String(decoding: bytes, as: UTF8.self)
        )
        self.state.withLock { $0.inventory = (inventory, text) }
        return text
    }

    func text(of plan: Plan) throws -> PlanText {
        if let known = self.state.withLock({ $0.plans[plan.runbook] }), known.plan == plan {
            return known.text
        }
        let text = PlanText(digest: plan.digest, bytes: try JSONEncoding.encode(plan).canonicalBytes)
        self.state.withLock { state in
            if state.plans.count >= Self.limit {
                state.plans = [:]
            }
            state.plans[plan.runbook] = (plan, text)
        }
        return text
    }
}
