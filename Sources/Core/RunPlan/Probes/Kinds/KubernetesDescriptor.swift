// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    /// The `reason` for a pod that a scale-down has removed, which is not a failure.
    package static let scaledDownReason = "ScaledDown"

    package static let kubernetes = ProbeDescriptor(
        name: "kubernetes",
        summary: "Asks the Kubernetes API whether pods are ready.",
        arguments: [
            ProbeArgument("namespace", .kubernetesName, "the namespace of the pods", isRequired: true),
            ProbeArgument("pod", .kubernetesName, "the name of one pod"),
            ProbeArgument("selector", .text, "labels such as app=kafka, in place of 'pod'"),
        ],
        fields: [
            .answered,
            ProbeField("ready", .bool, "Whether all pods are ready.", isScriptable: false),
            ProbeField("pods", .int, "The number of pods.", range: 0...10_000),
            ProbeField("ready_pods", .int, "The number of ready pods.", range: 0...10_000),
            ProbeField("not_ready", .list(.string), "The names of the pods that are not ready."),
            ProbeField("phase", .string, "The phase of the pods, such as Running."),
            ProbeField("reason", .string, "The reason why the first of these pods is not ready."),
            ProbeField("restarts", .int, "The number of container restarts.", range: 0...1_000_000_000),
            .latency, .problem,
        ],
        health: ProbeHealthRule("the pods are ready") { facts in
            guard case .bool(let isReady) = facts["ready"], facts["reason"] != .string(ProbeDescriptor.scaledDownReason)
            else {
                return nil
            }
            if !isReady, facts["problem"]?.text.isEmpty ?? true {
                let reason = facts["reason"].map { $0.text.isEmpty ? "" : ": \($0.text)" } ?? ""
                facts["problem"] = .string(
                    "not ready: \(facts["not_ready"]?.text.prefix(ProbeDescriptor.problemLength) ?? "")\(reason)"
                )
            }
            return .bool(isReady)
        },
        samples: ProbeSamples(
            subject: .composed("the namespace and the pod (kafka/kafka-0) or the selector (kafka app=kafka)") { call in
                call[required: "namespace"] + (call["pod"].map { "/\($0)" } ?? " \(call["selector"] ?? "")")
            },
            results: [
                [
                    "pods": .int(1), "not_ready": .strings([]), "phase": .string("Running"), "reason": .string(""),
                    "restarts": .int(0),
                ]
            ],
            derive: { facts in
                guard case .int(let pods) = facts["pods"] else {
                    return
                }
                let ready = if case .int(let ready) = facts["ready_pods"] { min(ready, pods) } else { pods }
                facts["ready_pods"] = .int(ready)
                facts["ready"] = pods > 0 ? .bool(ready == pods) : nil
                facts["phase"] = pods > 0 ? facts["phase"] : nil
            }
        )
    )
}

package enum KubernetesName {
    /// Whether a namespace or a pod can have this name.
    package static func isValid(_ text: String) -> Bool {
        let isPlain = text.utf8.allSatisfy { byte in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) || byte == UInt8(ascii: "-")
                || byte == UInt8(ascii: ".")
        }
        let ends = [text.utf8.first, text.utf8.last]
        return isPlain && (1...253).contains(text.utf8.count)
            && !ends.contains(UInt8(ascii: "-")) && !ends.contains(UInt8(ascii: "."))
    }
}
