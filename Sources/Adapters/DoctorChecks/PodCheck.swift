// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
package import Doctor
import KubernetesAPI
package import RunPlan
import RunVocabulary

/// Checks that the pods of the inventory exist and can be restarted.
package enum PodCheck {
    package static func findings(in inventory: Inventory, secrets: ConfiguredSecrets) async -> [Finding] {
        guard let access = inventory.kubernetes else {
            return []
        }
        let transfer = CurlTransfer()
        let client = KubernetesClient(access, transfer: transfer, secrets: secrets)
        var findings: [Finding] = []
        do {
            for node in inventory.nodes {
                if let pod = node.pod {
                    findings += try await self.problem(with: pod, of: node.name.text, client).map { [$0] } ?? []
                }
            }
            if findings.isEmpty, case let count = inventory.nodes.count(where: { $0.pod != nil }), count > 0 {
                findings.append(Finding("kubernetes", .note, "\(count.counted("pod")) can be restarted"))
            }
        } catch {
            findings.append(Finding("kubernetes", .wrong, message: error.message))
        }
        await transfer.shutdown()
        return findings
    }

    private static func problem(
        with pod: PodName,
        of node: String,
        _ client: KubernetesClient
    ) async throws(KubernetesError) -> Finding? {
        guard let state = try await client.state(of: pod) else {
            return Finding(node, .wrong, "the pod \(pod) does not exist", remedy: "correct the node's 'pod' or 'host'")
        }
        guard state.hasController else {
            return Finding(
                node,
                .wrong,
                "no controller would replace the pod \(pod)",
                remedy: "run it in a StatefulSet"
            )
        }
        guard try await client.mayEvict(pod) else {
            let remedy = "allow the account to 'create' pods/eviction in the namespace '\(pod.namespace)'"
            return Finding(node, .wrong, "the pod \(pod) may not be evicted", remedy: remedy)
        }
        let reply = try await client.evict(pod, uid: state.uid, isDryRun: true)
        guard !reply.isSuccess, !reply.isLeftToStrimzi else {
            return nil
        }
        // A budget refuses with 429 while other pods are down, which is its purpose.
        return Finding(
            node,
            reply.status == 429 ? .note : .wrong,
            "a trial eviction of the pod \(pod) was refused: \(reply.problem)",
            remedy: "check the pod's disruption budgets and the admission webhooks for evictions"
        )
    }
}
