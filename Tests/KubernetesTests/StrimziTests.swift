// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

extension Strimzi {
    fileprivate func restartArguments(_ id: Int) -> [String] {
        let parameters = ["--param", "node=\(Self.pod(id))", "--param", "settle_time=0s"]
        return self.project.arguments(["run", "builtin:restart_pod"] + parameters)
    }

    /// Runs `restart_pod`, and replaces the pod once the run waits for that.
    fileprivate func restart(_ id: Int) async throws -> Selfheal.Outcome {
        let run = try Running(self.restartArguments(id))
        defer { run.signal(SIGKILL) }
        try await run.says("marked for a restart by Strimzi's operator")
        #expect(try await self.isMarked(id))
        // The run must not see the moment without a pod.
        run.signal(SIGSTOP)
        try await self.namespace.api("DELETE", "pods/\(Self.pod(id))")
        try await self.createPod(id)
        run.signal(SIGCONT)
        return try await run.end()
    }
}

extension OnKubernetes {
    @Test func `the Strimzi example restarts pods through Drain Cleaner, keeps the quorum and follows a scale-down`()
        async throws
    {
        let strimzi = try await Strimzi()
        defer { strimzi.stop() }
        try await strimzi.deploy()
        let (project, namespace) = (strimzi.project, strimzi.namespace)

        let doctor = try await project.run("doctor")
        #expect(doctor.status == 0 && doctor.output.contains("6 pods can be restarted"), "\(doctor)")
        #expect(try await !strimzi.isMarked(0))
        let broker = try await strimzi.restart(0)
        #expect(broker.status == 0 && broker.complaint.contains("answered 500"), "\(broker)")

        strimzi.brokers.change { $0.voters = [(3, 0), (4, 200), (5, 60_000)] }
        let refused = try await Selfheal.run(strimzi.restartArguments(4))
        #expect(refused.status != 0 && refused.complaint.contains("1 of 2 controllers serving"), "\(refused)")
        #expect(try await !strimzi.isMarked(4))
        strimzi.brokers.change { $0.voters = [(3, 0), (4, 200), (5, 200)] }

        _ = try Selfheal.write("", "legacy", in: project.directory)
        let budget = #"{"metadata":{"name":"kafka"},"spec":{"minAvailable":6,"selector":{}}}"#
        try await namespace.api("POST", "poddisruptionbudgets", budget)
        let controller = try await strimzi.restart(4)
        #expect(controller.status == 0 && controller.complaint.contains("answered 429"), "\(controller)")

        // Broker 2 is removed, and broker 1 is only missing.
        try await namespace.api("PATCH", "strimzipodsets/my-cluster-brokers", #"{"spec":\#(Strimzi.spec([0, 1]))}"#)
        for id in [1, 2] {
            try await namespace.api("DELETE", "pods/\(Strimzi.pod(id))")
        }
        let rest = try await project.run("probe", "monitors", "role:kafka_broker").output
        #expect(rest.contains("there is no pod '\(Strimzi.pod(1))'") && !rest.contains(Strimzi.pod(2)), "\(rest)")
    }

    @Test func `a listed pod is down if it is missing, but not after a scale-down`() async throws {
        let namespace = try await Namespace("listed")
        // A template with an unknown account yields no pods.
        try await namespace.api(
            "POST",
            "statefulsets",
            """
            {"metadata": {"name": "kafka"}, "spec": {"replicas": 1, "selector": {"matchLabels": {"app": "kafka"}},
             "template": {"metadata": {"labels": {"app": "kafka"}},
              "spec": {"serviceAccountName": "none", "containers": [{"name": "kafka", "image": "kafka"}]}}}}
            """
        )
        let project = try Project([
            "kubeconfig": namespace.server.kubeconfig(user: "{ token: \(try await namespace.token()) }"),
            "selfheal.yaml": """
            cluster:
              kafka_brokers:
                - { name: missing, host: 127.0.9.1, pod: listed/kafka-0 }
                - { name: removed, host: 127.0.9.2, pod: listed/kafka-1 }
            kubernetes: { kubeconfig: kubeconfig }
            monitoring: { monitors: [kubernetes], interval: 2m, timeout: 1m }
            """,
        ])
        let missing = try await project.run("probe", "monitors", "missing").output
        #expect(missing.contains(" down") && !missing.contains("scale-down"), "\(missing)")
        let removed = try await project.run("probe", "monitors", "removed").output
        #expect(removed.contains("removed by a scale-down") && !removed.contains(" down"), "\(removed)")
    }
}

@Suite(.timeLimit(.minutes(10))) struct ClosedControllerTests {
    @Test func `the brokers report a controller whose port is silent or not configured`() async throws {
        var cluster = ScriptedCluster(alive: [1], controller: 11)
        cluster.voters = [(11, 0), (12, 0), (13, 0), (14, 60_000), (15, 60_000), (16, 3_000), (17, 0)]
        let brokers = try ScriptedBroker(cluster, brokers: [1])
        defer { brokers.stop() }
        let silent = [try ClosedPort(), try ClosedPort()]
        for port in silent {
            port.listenWithoutAnswering()
        }
        let project = try Project([
            "selfheal.yaml": """
            cluster:
              kafka_brokers: [{ host: 127.0.0.1, id: 1, port: \(brokers.port(1)) }]
              kraft_controllers:
                - { name: c12, host: 127.0.0.1, id: 12, port: \(silent[0].port) }
                - { name: c14, host: 127.0.0.1, id: 14, port: \(silent[1].port) }
              nodes:
                - { name: c13, host: 127.0.0.1, id: 13, roles: [kraft_controller] }
                - { name: c15, host: 127.0.0.1, id: 15, roles: [kraft_controller] }
                - { name: c16, host: 127.0.0.1, id: 16, roles: [kraft_controller] }
                - { name: c17, host: 127.0.0.1, roles: [kraft_controller] }
            """
        ])
        let outcome = try await project.run(
            "probe",
            "kafka",
            "role:kraft_controller",
            "--ask",
            "quorum",
            "--timeout",
            "6s",
            "--format",
            "json"
        )
        let results = try #require(
            try JSONSerialization.jsonObject(with: Data(outcome.output.utf8)) as? [[String: Any]]
        )
        #expect(results.map { $0["serving"] as? Bool } == [true, true, nil, false, nil, nil], "\(outcome)")
        #expect(outcome.output.contains("through the brokers: controller 14 has not caught up"))
        #expect(outcome.output.contains("give it an 'id'"))
        withExtendedLifetime(silent) {}
    }
}
