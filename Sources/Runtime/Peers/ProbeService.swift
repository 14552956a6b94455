// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import HTTPService
import RunActions
import RunCore
import RunPlan
package import RunPorts
import RunVocabulary
package import SelfhealConfiguration
import Synchronization

/// Runs the health checks that the leader sends to a follower.
package final class ProbeService: Sendable {
    private let digest = InventoryDigest()
    private let completed = Atomic(0)

    package init() {}

    /// The number of completed checks.
    package var count: Int {
        self.completed.load(ordering: .relaxed)
    }

    /// Answers a batch; it hashes the inventory after a change, so it must not run on the listener's thread.
    @concurrent package func answer(
        _ request: HTTPRequest,
        _ admitted: PeerGate.Admitted,
        with prober: any ProbeRunner,
        _ configuration: SelfhealConfiguration,
        _ view: InstanceView
    ) async -> HTTPAnswer {
        guard let batch: ProbeBatch = try? JSONDecoding.decode(from: JSON(parsing: request.body)),
            batch.checks.count <= ProbeBatch.checkLimit
        else {
            return HTTPAnswer(ProbeBatch.mismatchStatus, "the request is from another version of selfheal\n")
        }
        if batch.digest != nil || !batch.checks.isEmpty {
            guard let own = self.digest.text(of: configuration, view), batch.digest == own else {
                return HTTPAnswer(ProbeBatch.mismatchStatus, "this instance has another inventory or version\n")
            }
        }
        let clusters = configuration.clusters
        return admitted.stream { writer in
            await withDiscardingTaskGroup { group in
                for (index, check) in batch.checks.enumerated() {
                    guard let inventory = clusters.first(where: { $0.home == check.cluster }) else {
                        continue
                    }
                    group.addTask(executorPreference: prober.executor) {
                        let report = await prober.healthCheck(
                            at: check.node,
                            by: check.monitor,
                            in: inventory,
                            within: check.timeout
                        )
                        self.completed.add(1, ordering: .relaxed)
                        if let result = try? JSONEncoding.encode(ProbeBatch.Result(index: index, facts: report.facts)) {
                            await writer.write(result)
                        }
                    }
                }
            }
        }
    }
}
