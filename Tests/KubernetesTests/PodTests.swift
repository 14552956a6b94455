// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

extension OnKubernetes {
    /// Restarts and scales real StatefulSets.
    ///
    /// Scripted brokers answer for their pods.
    @Suite struct PodTests {
        private static func runbook(_ verb: String = "restart", keys: String = "") -> String {
            """
            runbook: one
            targets: { brokers: { role: kafka_broker } }
            steps:
              - id: act
                run: { targets: "[brokers[0]]", service: kafka, do: \(verb)\(keys) }
                timeout: 2m
            """
        }

        private static func brokers(_ count: Int32 = 3) throws -> ScriptedBroker {
            var cluster = ScriptedCluster(alive: Array(1...count), controller: 1)
            cluster.topics["orders"] = [.init(leader: 1, replicas: [1, 2, 3])]
            cluster.minInSync["orders"] = 2
            return try ScriptedBroker(cluster, brokers: Array(1...count))
        }

        @Test func `the shipped rolling restart replaces each pod once, under a budget`() async throws {
            let (namespace, brokers) = (try await Namespace("rolling"), try Self.brokers())
            defer { brokers.stop() }
            try await namespace.deployKafka()
            let project = try await namespace.project(brokers)
            let before = try await (0..<3).asyncMap { try #require(try await namespace.uid("kafka-\($0)")) }
            let run = try Running(project.arguments(["run", "builtin:rolling_restart_kafka", "--param", "between=0s"]))
            // The run takes two minutes, and each wait has a time limit of its own.
            let outcome = try await namespace.withKubelet(pods: 3) {
                try await run.says("(uid \(before[2]))")
                return try await run.end()
            }
            #expect(outcome.status == 0 && !outcome.complaint.contains("warning["), "\(outcome)")
            // The controller, which is the first pod, goes last.
            let evicted = outcome.complaint.matches(of: /was evicted \(uid ([0-9a-f-]+)\)/).map { String($0.1) }
            #expect(evicted == [before[1], before[2], before[0]])
            let after = try await (0..<3).asyncMap { try await namespace.uid("kafka-\($0)") }
            #expect(after.allSatisfy { !before.contains($0 ?? "") })
        }

        @Test func `a budget, a freeze and a healthy pod each prevent an eviction`() async throws {
            let (namespace, brokers) = (try await Namespace("refusals"), try Self.brokers())
            defer { brokers.stop() }
            try await namespace.deployKafka(mayBeUnavailable: 0)
            let files = [
                "restart.yaml": Self.runbook(), "start.yaml": Self.runbook("start"), "stop.yaml": Self.runbook("stop"),
                "once.yaml": Self.runbook("start", keys: ", repeat: never"),
            ]
            let project = try await namespace.project(brokers, files: files)
            let uid = try await namespace.uid("kafka-0")
            let doctor = try await project.run("doctor")
            #expect(
                doctor.output.contains("trial eviction") && !doctor.output.contains("can be restarted"),
                "\(doctor)"
            )

            let refused = try await project.run("run", "restart.yaml")
            #expect(refused.status != 0 && refused.complaint.contains("disruption budget"), "\(refused)")
            let started = try await project.run("run", "start.yaml")
            #expect(started.status == 0 && started.complaint.contains("already running"), "\(started)")
            let once = try await project.run("run", "once.yaml")
            #expect(once.complaint.ranges(of: "already running").count == 1, "\(once)")
            let stopped = try await project.run("run", "stop.yaml")
            #expect(stopped.status != 0 && stopped.complaint.contains("but not stopped"), "\(stopped)")

            try await namespace.server.kubectl("delete", "--namespace", namespace.name, "pdb", "kafka")
            #expect(try await project.run("doctor").output.contains("3 pods can be restarted"))
            #expect(try await project.run("freeze", "--reason", "maintenance").status == 0)
            let frozen = try await Running(project.arguments(["run", "restart.yaml"])).cancelledWhenFrozen()
            #expect(frozen.status != 0 && "\(frozen)".contains("maintenance"), "\(frozen)")
            #expect(try await namespace.uid("kafka-0") == uid)

            #expect(try await project.run("unfreeze").status == 0)
            let crash =
                #"{"name":"kafka","image":"","imageID":"","ready":false,"restartCount":5,"state":{"waiting":{"reason":"CrashLoopBackOff"}}}"#
            try await namespace.api("PATCH", "pods/kafka-0/status", #"{"status":{"containerStatuses":[\#(crash)]}}"#)
            let revived = try await project.run("run", "start.yaml")
            #expect(revived.status == 0 && revived.complaint.contains("was evicted"), "\(revived)")
        }

        @Test func `an eviction that is refused with status 500 succeeds only if the pod is replaced`() async throws {
            let (namespace, brokers) = (try await Namespace("budgets"), try Self.brokers())
            defer { brokers.stop() }
            try await namespace.deployKafka()
            // Kubernetes refuses to evict a pod that has two budgets.
            try await namespace.apply(
                """
                apiVersion: policy/v1
                kind: PodDisruptionBudget
                metadata: { name: second }
                spec: { maxUnavailable: 1, selector: { matchLabels: { app: kafka } } }
                """
            )
            let verify = "\n    verify: { kubernetes: { namespace: budgets, pod: kafka-0 }, expect: result.pods == 1 }"
            let files = [
                "long.yaml": Self.runbook(), "short.yaml": Self.runbook().replacing("2m", with: "2s") + verify,
            ]
            let project = try await namespace.project(brokers, files: files)
            let old = try await namespace.uid("kafka-0")
            let doctor = try await project.run("doctor")
            #expect(doctor.status == 1 && doctor.output.contains("trial eviction"), "\(doctor)")
            let refused = try await project.run("run", "short.yaml")
            #expect(refused.status == 1 && refused.complaint.contains("the pod was not replaced"), "\(refused)")
            #expect(try await namespace.uid("kafka-0") == old)

            let run = try Running(project.arguments(["run", "long.yaml"]))
            defer { run.signal(SIGKILL) }
            try await run.says("for the pod to be replaced")
            try await namespace.api("DELETE", "pods/kafka-0")
            #expect(try await run.end().status == 0)
            #expect(try await namespace.uid("kafka-0") != old)
        }

        @Test func `a daemon that is killed during an eviction does not evict the new pod`() async throws {
            let (namespace, brokers) = (try await Namespace("killed"), try Self.brokers())
            defer { brokers.stop() }
            try await namespace.deployKafka()
            let more = "watch: { runbooks: [builtin:restart_pod], manual: [one.yaml] }"
            let project = try await namespace.project(brokers, files: ["one.yaml": Self.runbook()], more: more)
            let old = try await namespace.uid("kafka-0")
            // The finalizer keeps the pod terminating, as a slow shutdown would.
            try await namespace.api("PATCH", "pods/kafka-0", #"{"metadata":{"finalizers":["example.com/slow"]}}"#)
            let first = try Running(project.arguments(["serve"]))
            defer { first.signal(SIGKILL) }
            try await first.says("watched runbooks: restart_pod")
            try await waitUntil("the daemon to answer") { try await project.run("why").status == 0 }
            let run = try Running(project.arguments(["run", "one.yaml"]))
            try await waitUntil("the eviction") {
                try await namespace.field("metadata.deletionTimestamp", of: "pods/kafka-0") != nil
            }
            first.signal(SIGKILL)
            run.signal(SIGKILL)
            _ = (try await first.end(), try await run.end())

            try await namespace.api("PATCH", "pods/kafka-0", #"{"metadata":{"finalizers":null}}"#)
            try await waitUntil("the new pod") { try await ![old, nil].contains(namespace.uid("kafka-0")) }
            let new = try await namespace.uid("kafka-0")
            let second = try Running(project.arguments(["serve"]))
            defer { second.signal(SIGKILL) }
            try await waitUntil("the run to succeed") { try await project.run("runs").output.contains("succeeded") }
            #expect(try await namespace.uid("kafka-0") == new)
        }

        @Test func `a repeated eviction names the old pod, with a token that has rotated`() async throws {
            let (namespace, brokers) = (try await Namespace("repeated"), try Self.brokers())
            defer { brokers.stop() }
            try await namespace.deployKafka(mayBeUnavailable: 0)
            let runbook = Self.runbook() + "\n    retry: { attempts: 20 }"
            let revoked = try await namespace.token(boundTo: "first")
            let project = try await namespace.project(brokers, files: ["one.yaml": runbook, "token": revoked])
            let old = try #require(try await namespace.uid("kafka-0"))
            let run = try Running(project.arguments(["run", "one.yaml"]))
            defer { run.signal(SIGKILL) }
            try await run.says("disruption budget")

            run.signal(SIGSTOP)
            let token = try await namespace.token()
            _ = try Selfheal.write(token, "token", in: project.directory)
            try await namespace.api("DELETE", "secrets/first")
            try await namespace.api("DELETE", "pods/kafka-0")
            try await waitUntil("the new pod") { try await ![old, nil].contains(namespace.uid("kafka-0")) }
            let new = try await namespace.uid("kafka-0")
            // The server's cache accepts a revoked token for some seconds.
            let url = "\(namespace.server.url)/api/v1/namespaces/repeated/pods"
            try await waitUntil("the old token to be refused") {
                try await runProgram(
                    "/usr/bin/curl",
                    ["-fsk", "--noproxy", "*", "-H", "Authorization: Bearer \(revoked)", url]
                ) != 0
            }
            run.signal(SIGCONT)
            let outcome = try await run.end()
            // The new pod is pending, so the budget would not have protected it.
            #expect(outcome.status == 0 && outcome.complaint.contains("(uid \(old))"), "\(outcome)")
            #expect(try await namespace.uid("kafka-0") == new)
            #expect(try await runProgram("/bin/grep", ["-rqF", token, "\(project.directory)/.selfheal"]) == 1)
        }

        @Test func `a StatefulSet is scaled down only past brokers without replicas`() async throws {
            let (namespace, brokers) = (try await Namespace("scaling"), try Self.brokers(4))
            defer { brokers.stop() }
            try await namespace.deployKafka(replicas: 4)
            let project = try await namespace.project(brokers, count: 4)
            func scale(to replicas: Int) async throws -> Selfheal.Outcome {
                let parameters = ["namespace=scaling", "statefulset=kafka", "replicas=\(replicas)"].flatMap {
                    ["--param", $0]
                }
                return try await Selfheal.run(project.arguments(["run", "builtin:scale_statefulset"] + parameters))
            }
            let refused = try await scale(to: 2)
            #expect(refused.status != 0 && refused.complaint.contains("may hold replicas"), "\(refused)")
            #expect(try await namespace.field("spec.replicas", of: "statefulsets/kafka") == "4")
            let down = try await scale(to: 3)
            #expect(down.status == 0, "\(down)")
            #expect(try await namespace.uid("kafka-3") == nil)
            let up = try await namespace.withKubelet(pods: 5) { try await scale(to: 5) }
            #expect(up.status == 0, "\(up)")
            #expect(try await namespace.field("status.readyReplicas", of: "statefulsets/kafka") == "5")
        }
    }
}
