// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// The state of a pod, as far as restarting it is concerned.
package struct PodState: Sendable {
    /// Distinguishes the pod from an earlier or later one with the same name.
    package let uid: String
    package let isTerminating: Bool
    package let isReady: Bool
    /// Whether a controller creates another pod when this one is gone.
    package let hasController: Bool
    /// Whether the pod has ended, or a container has ended and waits for the kubelet's back-off.
    package let hasCrashed: Bool
    /// Whether Strimzi's operator will restart the pod, as Drain Cleaner requests for each eviction.
    package let isMarkedForRestart: Bool

    fileprivate init?(_ pod: JSON) {
        guard let metadata = pod["metadata"], let uid = metadata["uid"]?.stringValue, let status = pod["status"] else {
            return nil
        }
        let containers = ["initContainerStatuses", "containerStatuses"].flatMap { status[$0]?.arrayValue ?? [] }
        let ready = status["conditions"]?.arrayValue?.first { $0["type"] == "Ready" }
        self.uid = uid
        self.isMarkedForRestart = metadata["annotations"]?["strimzi.io/manual-rolling-update"] == "true"
        self.isTerminating = metadata["deletionTimestamp"]?.stringValue != nil
        self.isReady = !self.isTerminating && ready?["status"] == "True"
        self.hasController = metadata["ownerReferences"]?.arrayValue?.contains { $0["controller"] == true } ?? false
        self.hasCrashed =
            ["Failed", "Succeeded"].contains(status["phase"]?.stringValue ?? "")
            || containers.contains { $0["state"]?["waiting"]?["reason"] == "CrashLoopBackOff" }
    }
}

extension KubernetesClient.Reply {
    /// Whether Drain Cleaner has refused an eviction so that Strimzi's operator restarts the pod instead.
    package var isLeftToStrimzi: Bool {
        self.status == 500 && self.problem.contains("will be rolled by the Strimzi Cluster Operator")
    }
}

extension KubernetesClient {
    /// Returns `nil` if the pod does not exist.
    package func state(of pod: PodName) async throws(KubernetesError) -> PodState? {
        guard let json = try await self.object(at: Self.path(of: pod)) else {
            return nil
        }
        guard let state = PodState(json) else {
            throw KubernetesError("the answer about \(pod) is not a pod")
        }
        return state
    }

    /// Asks for an eviction, which the server refuses if it violates a disruption budget or the pod has another uid.
    package func evict(_ pod: PodName, uid: String, isDryRun: Bool = false) async throws(KubernetesError) -> Reply {
        let conditions: JSON = ["uid": .string(uid)]
        let eviction: JSON = [
            "apiVersion": "policy/v1", "kind": "Eviction",
            "metadata": ["name": .string(pod.name), "namespace": .string(pod.namespace)],
            "deleteOptions": isDryRun
                ? ["preconditions": conditions, "dryRun": ["All"]] : ["preconditions": conditions],
        ]
        return try await self.send(
            "POST",
            "\(Self.path(of: pod))/eviction\(isDryRun ? "?dryRun=All" : "")",
            body: eviction
        )
    }

    /// Asks whether the account may evict the pod, without evicting it.
    package func mayEvict(_ pod: PodName) async throws(KubernetesError) -> Bool {
        let attributes: JSON = [
            "namespace": .string(pod.namespace), "name": .string(pod.name), "verb": "create", "resource": "pods",
            "subresource": "eviction",
        ]
        let review: JSON = [
            "apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
            "spec": ["resourceAttributes": attributes],
        ]
        let reply = try await self.send("POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", body: review)
        return try reply.get()["status"]?["allowed"] == true
    }

    private static func path(of pod: PodName) -> String {
        "/api/v1/namespaces/\(pod.namespace)/pods/\(pod.name)"
    }
}
