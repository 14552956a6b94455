// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// The StatefulSet or StrimziPodSet that a pod is named after.
package struct PodSet: Hashable, Sendable {
    private let namespace: String
    package let name: String

    /// Fails if the pod's name does not end with a number.
    package init?(of pod: PodName) {
        guard pod.ordinal != nil, let dash = pod.name.lastIndex(of: "-") else {
            return nil
        }
        self.namespace = pod.namespace
        self.name = String(pod.name[..<dash])
    }

    /// The paths at which the API may have it.
    package var paths: [String] {
        [
            ("apps/v1", "statefulsets"), ("core.strimzi.io/v1", "strimzipodsets"),
            ("core.strimzi.io/v1beta2", "strimzipodsets"),
        ].map { group, kind in "/apis/\(group)/namespaces/\(self.namespace)/\(kind)/\(self.name)" }
    }

    /// Whether a set should have the pod, or `nil` if the object is no such set.
    package static func wants(_ pod: PodName, in object: JSON) -> Bool? {
        let spec = object["spec"]
        if let pods = spec?["pods"]?.arrayValue {
            return pods.contains { $0["metadata"]?["name"]?.stringValue == pod.name }
        }
        guard let size = spec?["replicas"]?.intValue, let ordinal = pod.ordinal else {
            return nil
        }
        let first = max(spec?["ordinals"]?["start"]?.intValue ?? 0, 0)
        return ordinal >= first && ordinal - first < size
    }
}
