// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

/// A cluster of Strimzi's shape with Drain Cleaner, and a project with the documented configuration.
///
/// The brokers have the ids 0 to 2, and the controllers 3 to 5. The test plays the operator.
struct Strimzi: Sendable {
    let namespace: Namespace
    let brokers: ScriptedBroker
    let project: Project
    private let standIn: Running
    private let ports: [ClosedPort]

    init() async throws {
        self.namespace = try await Namespace("kafka")
        var cluster = ScriptedCluster(alive: [0, 1, 2], controller: 3)
        cluster.voters = [(3, 0), (4, 200), (5, 200)]
        cluster.topics["orders"] = [.init(leader: 0, replicas: [0, 1])]
        cluster.minInSync["orders"] = 1
        self.brokers = try ScriptedBroker(cluster, brokers: [0, 1, 2])
        let (webhook, listener) = (try ClosedPort(), try ClosedPort())
        self.ports = [webhook, listener]

        let server = self.namespace.server
        let project = try Project([
            "kubeconfig": server.kubeconfig(user: "{ token: \(try await self.namespace.token()) }"),
            "api.crt": try String(contentsOfFile: server.authorities, encoding: .utf8),
            "selfheal.yaml": try Self.configuration(port: listener.port),
        ])
        self.project = project
        let names = "subjectAltName=IP:127.0.0.1,IP:127.0.9.1,IP:127.0.9.2,IP:127.0.9.3"
        let words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=selfheal -addext \(names)"
        let files = ["-keyout", "\(project.directory)/user.key", "-out", "\(project.directory)/user.crt"]
        _ = try await runProgram("/usr/bin/openssl", words.split(separator: " ").map(String.init) + files)
        let numbers = [webhook.port, listener.port, self.brokers.port(0), self.brokers.port(1), self.brokers.port(2)]
        let script = "\(Selfheal.repository)/Tests/Support/strimzi_stand_in.py"
        self.standIn = try Running(
            [script, project.directory, server.url] + numbers.map { "\($0)" },
            program: "/usr/bin/python3"
        )
    }

    /// Creates the pods and the webhook.
    func deploy() async throws {
        let certificate = try Data(contentsOf: URL(fileURLWithPath: "\(self.project.directory)/user.crt"))
        try await self.namespace.apply(
            """
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata: { name: strimzipodsets.core.strimzi.io }
            spec:
              group: core.strimzi.io
              scope: Namespaced
              names: { kind: StrimziPodSet, plural: strimzipodsets }
              versions:
                - name: v1beta2
                  served: true
                  storage: true
                  schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
            ---
            apiVersion: admissionregistration.k8s.io/v1
            kind: ValidatingWebhookConfiguration
            metadata: { name: strimzi-drain-cleaner }
            webhooks:
              - name: strimzi-drain-cleaner.strimzi.io
                rules: [{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods/eviction] }]
                namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kafka } }
                clientConfig:
                  url: https://127.0.0.1:\(self.ports[0].port)/drainer
                  caBundle: \(certificate.base64EncodedString())
                admissionReviewVersions: [v1]
                sideEffects: None
                timeoutSeconds: 30
            """
        )
        for (pool, ids) in [("brokers", [0, 1, 2]), ("controllers", [3, 4, 5])] {
            let head = #""apiVersion":"core.strimzi.io/v1beta2","kind":"StrimziPodSet""#
            let set = #"{\#(head),"metadata":{"name":"my-cluster-\#(pool)"},"spec":\#(Self.spec(ids))}"#
            try await waitUntil("the pod set to be accepted") {
                try await self.namespace.api("POST", "strimzipodsets", set)["spec"] != nil
            }
            for id in ids {
                try await self.createPod(id)
            }
        }
        try await self.standIn.writes("listening")
    }

    func stop() {
        self.standIn.signal(SIGKILL)
        self.brokers.stop()
    }

    static func pod(_ id: Int) -> String {
        "my-cluster-\(id < 3 ? "brokers" : "controllers")-\(id)"
    }

    /// The `spec` of a StrimziPodSet with these nodes.
    static func spec(_ ids: [Int]) -> String {
        let pods = ids.map { #"{"metadata":{"name":"\#(self.pod($0))"}}"# }
        return #"{"pods":[\#(pods.joined(separator: ","))]}"#
    }

    func isMarked(_ id: Int) async throws -> Bool {
        try await self.namespace.field("metadata.annotations", of: "pods/\(Self.pod(id))")?.contains("rolling-update")
            ?? false
    }

    /// Creates a ready pod without a DNS name, so that it is reached at its loopback address.
    func createPod(_ id: Int) async throws {
        let set = id < 3 ? "my-cluster-brokers" : "my-cluster-controllers"
        let owner = try #require(try await self.namespace.field("metadata.uid", of: "strimzipodsets/\(set)"))
        let pod = """
            {"metadata": {"name": "\(Self.pod(id))",
              "labels": {"strimzi.io/cluster": "my-cluster", "strimzi.io/broker-role": "\(id < 3)",
                "strimzi.io/controller-role": "\(id >= 3)"},
              "ownerReferences": [{"apiVersion": "core.strimzi.io/v1beta2", "kind": "StrimziPodSet", "name": "\(set)",
                "uid": "\(owner)", "controller": true}]},
             "spec": {"containers": [{"name": "kafka", "image": "kafka"}]}}
            """
        try await waitUntil("the pod to be accepted") {
            try await self.namespace.api("POST", "pods", pod)["spec"] != nil
        }
        let status =
            #"{"phase":"Running","podIP":"127.0.9.\#(id + 1)","conditions":[{"type":"Ready","status":"True"}]}"#
        try await self.namespace.api("PATCH", "pods/\(Self.pod(id))/status", #"{"status":\#(status)}"#)
    }

    /// Returns the example's `config`, with this test's port, files and channel, and timeouts for a busy machine.
    private static func configuration(port: UInt16) throws -> String {
        let page = try String(contentsOfFile: "\(Selfheal.repository)/docs/integrations/kubernetes.md", encoding: .utf8)
        let example = String(try #require(page.firstMatch(of: /(?s)\nconfig:\n(.*?)```/)).1)
        let changes = [
            ("9093", "\(port)"), ("/run/secrets/selfheal/", ""), ("ca.crt", "user.crt"),
            (#"kind: slack, url: "${SLACK_URL}""#, "kind: file, path: notices"),
            ("monitoring: {", "monitoring: { interval: 2m, timeout: 1m,"),
            // A run uses only a monitor's own timeout.
            ("monitors: [kafka,", "monitors: [{ kafka: { ask: [metadata] }, timeout: 1m },"),
        ]
        return changes.reduce(example) { $0.replacing($1.0, with: $1.1) } + "  kubernetes: { kubeconfig: kubeconfig }"
    }
}
