// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RootCauses
import RunCore
package import RunPlan
package import RunStorage
package import RunVocabulary
import Synchronization

/// Keeps the diagnosis of a triggered run beside its journal, so that it affects neither the run nor its approvals.
extension Engine {
    /// The maximum number of diagnoses at once.
    private static let diagnosisLimit = 8

    /// Marks a run's diagnosis as running, and returns `false` if too many others are.
    package func beginDiagnosis(of run: RunID) -> Bool {
        self.diagnosing.withLock { $0.count < Self.diagnosisLimit && $0.insert(run).inserted }
    }

    /// Whether the run has sent a command that may change the cluster; `true` if its journal cannot be read.
    ///
    /// A command is journaled before it is sent, so whatever was observed before a `false` precedes every command.
    package func hasBegunChanges(_ binding: RunBinding) async -> Bool {
        (try? await self.store.journal(of: binding.run, boundTo: binding))?.changes.isEmpty != true
    }

    /// Stores the diagnosis, if there is one.
    package func endDiagnosis(of run: RunID, with diagnosis: Diagnosis?) async throws {
        defer { _ = self.diagnosing.withLock { $0.remove(run) } }
        if let diagnosis {
            try await self.store.set(StateKeys.diagnosis(ofRun: run.text), to: diagnosis)
        }
    }

    package func isDiagnosing(_ run: RunID) -> Bool {
        self.diagnosing.withLock { $0.contains(run) }
    }
}

extension Store {
    package func diagnosis(ofRun run: String) async throws -> Diagnosis? {
        try await self.value(for: StateKeys.diagnosis(ofRun: run))
    }

    /// Returns the reason that a trigger started a run, or `nil` for a manual run.
    package func trigger(ofRun run: String) async throws -> String? {
        try await self.value(for: StateKeys.cause(ofRun: run))
    }
}
