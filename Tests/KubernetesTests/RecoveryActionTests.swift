// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tests the configurations of other tools that name built-in runbooks under `recovery.actions`.
@Suite(.timeLimit(.minutes(10))) struct RecoveryActionTests {
    @Test func `a ConfigMap's file makes the daemon watch pods without further settings`() async throws {
        let brokers = (0..<3).map {
            "{ node_id: kafka-\($0), host: kafka-\($0).headless.kafka.svc.invalid, jmx_port: 9999 }"
        }
        let project = try Project([
            "config.yaml": """
            cluster: { kafka_brokers: [\(brokers.joined(separator: ", "))] }
            monitoring: { methods: [jmx, kubernetes] }
            recovery: { actions: [restart_pod, scale_statefulset] }
            notifications: { smtp: { host: 127.0.0.1, port: 1, from_email: a@localhost, to_emails: [b@localhost] } }
            """
        ])
        let environment = [
            "CONFIG_PATH": "\(project.directory)/config.yaml", "KUBERNETES_SERVICE_HOST": "127.0.0.1",
            "KUBERNETES_SERVICE_PORT": "1",
        ]
        let daemon = try Running(["serve"], environment: environment)
        defer { daemon.signal(SIGKILL) }
        try await daemon.says("watched runbooks: restart_pod\n")
        #expect(!daemon.complaint.contains("RB0570"))
        let plan = try await Selfheal.run(
            ["plan", "builtin:restart_pod", "--param", "node=kafka-1"],
            environment: environment
        )
        #expect(plan.status == 0 && plan.output.contains("kubernetes evict kafka/kafka-1"), "\(plan)")
    }

    @Test(arguments: [("ansible", "without a playbook"), ("restart_pods", "restart_pod'")])
    func `an action that cannot work is refused by name`(action: String, message: String) async throws {
        let project = try Project([
            "selfheal.yaml": "cluster: { kafka_brokers: [{ host: a }] }\nrecovery: { actions: [\(action)] }"
        ])
        let outcome = try await project.run("config", "check")
        #expect(outcome.status == 1 && "\(outcome)".contains(message), "\(outcome)")
    }
}
