// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Starts one API server for all tests of a suite.
struct SharedKubernetes: SuiteTrait, TestScoping {
    @TaskLocal static var server: KubernetesServer?

    func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        let server = try await KubernetesServer.start()
        defer { server.stop() }
        try await server.kubectl("apply", "--filename", "\(Namespace.chart)/crds")
        try await Self.$server.withValue(server) { try await function() }
    }
}

@Suite(
    .enabled(if: KubernetesServer.isInstalled, "kube-apiserver, kubectl or helm is not installed"),
    SharedKubernetes(),
    .timeLimit(.minutes(15))
)
struct OnKubernetes {}

/// A namespace with a release of the chart, whose accounts are all that Selfheal gets.
struct Namespace: Sendable {
    static let chart = "\(Selfheal.repository)/deploy/helm/selfheal"

    let server: KubernetesServer
    let name: String

    init(_ name: String, settings: String = "rbac.allowScaling=true") async throws {
        self.server = try #require(SharedKubernetes.server)
        self.name = name
        try await self.server.helm(
            "install",
            "selfheal",
            Self.chart,
            "--namespace",
            name,
            "--create-namespace",
            "--skip-crds",
            "--set",
            "fullnameOverride=healer,rbac.namespaces={\(name)},\(settings)"
        )
    }

    /// Sends a request as the administrator.
    ///
    /// It is much cheaper than `kubectl`, and so suits polling.
    @discardableResult
    func api(_ method: String, _ path: String, _ body: String = "") async throws -> [String: Any] {
        let file = "\(self.server.directory)/\(UUID().uuidString)"
        defer { unlink(file) }
        let groups = [
            "kafkahealers": "kafkahealing.io/v1", "poddisruptionbudgets": "policy/v1", "deployments": "apps/v1",
            "statefulsets": "apps/v1", "strimzipodsets": "core.strimzi.io/v1beta2",
        ]
        let group = groups.first { path.hasPrefix($0.key) }.map { "apis/\($0.value)" } ?? "api/v1"
        let type = method == "PATCH" ? "application/merge-patch+json" : "application/json"
        let options = [
            "-sk", "--noproxy", "*", "-o", file, "-X", method, "-H", "Authorization: Bearer admin", "-H",
            "Content-Type: \(type)",
        ]
        let url = "\(self.server.url)/\(group)/namespaces/\(self.name)/\(path)"
        _ = try await runProgram("/usr/bin/curl", options + (body.isEmpty ? [] : ["--data", body]) + [url])
        return try JSONSerialization.jsonObject(with: Data(contentsOf: URL(fileURLWithPath: file))) as? [String: Any]
            ?? [:]
    }

    /// Returns one field of an object as text, such as `metadata.uid`, or `nil` if it is missing.
    func field(_ field: String, of path: String) async throws -> String? {
        var value: Any? = try await self.api("GET", path)
        for part in field.split(separator: ".") {
            value = Int(part).flatMap { (value as? [Any])?[$0] } ?? (value as? [String: Any])?[String(part)]
        }
        return value.map { "\($0)" }
    }

    func uid(_ pod: String) async throws -> String? {
        try await self.field("metadata.uid", of: "pods/\(pod)")
    }

    func apply(_ manifest: String) async throws {
        try await self.server.kubectl("apply", "--namespace", self.name, "--filename", "-", input: manifest)
    }

    /// Creates the StatefulSet `kafka` and its budget, and waits until the pods are ready.
    func deployKafka(replicas: Int = 3, mayBeUnavailable: Int = 1) async throws {
        try await self.apply(
            """
            apiVersion: apps/v1
            kind: StatefulSet
            metadata: { name: kafka }
            spec:
              replicas: \(replicas)
              serviceName: brokers
              podManagementPolicy: Parallel
              selector: { matchLabels: { app: kafka } }
              template:
                metadata: { labels: { app: kafka } }
                spec: { containers: [{ name: kafka, image: kafka }] }
            ---
            apiVersion: policy/v1
            kind: PodDisruptionBudget
            metadata: { name: kafka }
            spec: { maxUnavailable: \(mayBeUnavailable), selector: { matchLabels: { app: kafka } } }
            """
        )
        try await waitUntil("the pods to be ready") {
            try await self.markReady(pods: replicas)
            return try await self.field("status.readyReplicas", of: "statefulsets/kafka") == "\(replicas)"
        }
    }

    /// Does the kubelet's part, because no container runs.
    func markReady(pods: Int) async throws {
        for number in 0..<pods {
            let status =
                #"{"phase":"Running","podIP":"127.0.9.\#(number + 1)","conditions":[{"type":"Ready","status":"True"}]}"#
            try await self.api("PATCH", "pods/kafka-\(number)/status", #"{"status":\#(status)}"#)
        }
    }

    /// Runs `body` while new pods become ready.
    func withKubelet<Value>(pods: Int, _ body: () async throws -> Value) async throws -> Value {
        let kubelet = Task {
            while true {
                try await Task.sleep(for: .seconds(2))
                try await self.markReady(pods: pods)
                // Without a node a pod is replaced at once. If the budget's controller misses that, it counts the new
                // pod as disrupted for two minutes.
                try await self.api("PATCH", "poddisruptionbudgets/kafka/status", #"{"status":{"disruptedPods":null}}"#)
            }
        }
        defer { kubelet.cancel() }
        return try await body()
    }

    /// Issues a token of one of the chart's accounts, which is valid until the given Secret is deleted.
    func token(of account: String = "healer", boundTo secret: String? = nil) async throws -> String {
        if let secret {
            try await self.api("POST", "secrets", #"{"metadata":{"name":"\#(secret)"}}"#)
        }
        let binding = secret.map { #""boundObjectRef":{"apiVersion":"v1","kind":"Secret","name":"\#($0)"}"# } ?? ""
        let reply = try await self.api("POST", "serviceaccounts/\(account)/token", #"{"spec":{\#(binding)}}"#)
        return try #require((reply["status"] as? [String: Any])?["token"] as? String, "\(reply)")
    }

    /// Makes a project whose brokers are this namespace's pods, and listen at the scripted brokers' ports.
    func project(
        _ brokers: ScriptedBroker,
        count: Int32 = 3,
        files: [String: String] = [:],
        more: String = ""
    ) async throws -> Project {
        let nodes = (1...count).map {
            "    - { name: kafka\($0), id: \($0), host: 127.0.0.1, port: \(brokers.port($0)), pod: \(self.name)/kafka-\($0 - 1) }"
        }
        let configuration = """
            cluster:
              kafka_brokers:
            \(nodes.joined(separator: "\n"))
            kubernetes: { kubeconfig: kubeconfig }
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            \(more)
            """
        let own = [
            "selfheal.yaml": configuration, "kubeconfig": self.server.kubeconfig(user: "{ tokenFile: token }"),
            "token": try await self.token(),
        ]
        return try Project(own.merging(files) { $1 })
    }
}
