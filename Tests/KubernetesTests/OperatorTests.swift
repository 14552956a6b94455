// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension OnKubernetes {
    @Suite struct OperatorTests {
        /// The first example of the documentation.
        private static func example() throws -> String {
            let page = try String(contentsOfFile: "\(Selfheal.repository)/docs/production/deploy.md", encoding: .utf8)
            return String(try #require(page.firstMatch(of: /(?s)```yaml\n(apiVersion: kafkahealing.*?)```/)).1)
        }

        @Test func `a resource is created, updated, refused and deleted`() async throws {
            let settings = "operator.enabled=true,healer.enabled=false,image.pullSecrets={registry},userId=platform"
            let namespace = try await Namespace("operated", settings: settings)
            let kubeconfig = namespace.server.kubeconfig(
                user: "{ token: \(try await namespace.token(of: "healer-operator")) }"
            )
            let project = try Project(["kubeconfig": kubeconfig])
            // The arguments are those of the chart's own Deployment.
            let words = try await (0..<9).asyncMap {
                try #require(
                    try await namespace.field(
                        "spec.template.spec.containers.0.args.\($0)",
                        of: "deployments/healer-operator"
                    )
                )
            }
            let running = try Running(words + ["--kubeconfig", "\(project.directory)/kubeconfig"])
            defer { running.signal(SIGKILL) }
            func reason(_ expected: String, of name: String = "production") async throws {
                try await waitUntil("the reason \(expected)") {
                    try await namespace.field("status.conditions.0.reason", of: "kafkahealers/\(name)") == expected
                }
            }
            func configuration() async throws -> String {
                (try await namespace.api("GET", "configmaps/production-config")["data"] as? [String: String])?[
                    "config.yaml"
                ]
                    ?? ""
            }

            try await namespace.apply(try Self.example())
            try await reason("Starting")
            let written = try Project(["selfheal.yaml": try await configuration()])
            let check = try await Selfheal.run(
                written.arguments(["config", "check"]),
                environment: ["SLACK_WEBHOOK": "https://127.0.0.1:1/hook"]
            )
            #expect(check.status == 0, "\(check)")
            let pods = "pods?labelSelector=app.kubernetes.io/instance=production"
            try await waitUntil("the daemon's pod") {
                try await (namespace.api("GET", pods)["items"] as? [Any])?.count == 1
            }
            let pod = try #require(try await namespace.field("items.0.metadata.name", of: pods))
            #expect(try await namespace.field("spec.serviceAccountName", of: "pods/\(pod)") == "healer")
            #expect(try await namespace.field("spec.imagePullSecrets.0.name", of: "pods/\(pod)") == "registry")
            #expect(try await namespace.field("spec.securityContext.runAsUser", of: "pods/\(pod)") == nil)
            let service = try #require(try await namespace.api("GET", "services/production")["spec"] as? [String: Any])
            let selector = try #require(service["selector"] as? [String: String]).map { "\($0.key)=\($0.value)" }
            let selected = "pods?labelSelector=\(selector.joined(separator: ","))"
            #expect(try await (namespace.api("GET", selected)["items"] as? [Any])?.count == 1)
            #expect(try await namespace.field("spec.ports.0.targetPort", of: "services/production") == "9480")
            try await namespace.api(
                "PATCH",
                "pods/\(pod)/status",
                #"{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}"#
            )
            try await reason("Running")

            try await namespace.api(
                "PATCH",
                "kafkahealers/production",
                #"{"spec":{"config":{"monitoring":{"interval":"17s"}}}}"#
            )
            try await waitUntil("the new configuration") { try await configuration().contains("17s") }
            try await namespace.api("PATCH", "kafkahealers/production", #"{"spec":{"config":{"monitorin":{}}}}"#)
            try await reason("InvalidConfiguration")
            #expect(try await !configuration().contains(#""monitorin""#))
            try await namespace.api(
                "PATCH",
                "kafkahealers/production",
                #"{"spec":{"image":"other:2","config":{"monitorin":null}}}"#
            )
            try await reason("Starting")
            #expect(
                try await namespace.field("spec.template.spec.containers.0.image", of: "deployments/production")
                    == "other:2"
            )

            let deployment = try await namespace.field("metadata.uid", of: "deployments/production")
            try await namespace.api("DELETE", "deployments/production")
            try await waitUntil("a new Deployment") {
                try await ![deployment, nil].contains(namespace.field("metadata.uid", of: "deployments/production"))
            }

            try await namespace.apply(try Self.example().replacing("name: production", with: "name: healer-operator"))
            try await reason("NameInUse", of: "healer-operator")

            try await namespace.api("POST", "services", #"{"metadata":{"name":"own"},"spec":{"ports":[{"port":80}]}}"#)
            try await namespace.apply(try Self.example().replacing("name: production", with: "name: own"))
            try await reason("Starting", of: "own")
            let message = try await namespace.field("status.conditions.0.message", of: "kafkahealers/own")
            #expect(message?.contains("the Service 'own' does not belong") == true)
            #expect(try await namespace.field("spec.selector", of: "services/own") == nil)

            let unclaimed = try Self.example().replacing("name: production", with: "name: trial").split(separator: "\n")
            try await namespace.apply(unclaimed.filter { !$0.contains("claimName") }.joined(separator: "\n"))
            try await reason("InvalidConfiguration", of: "trial")
            #expect(try await namespace.field("metadata.uid", of: "deployments/trial") == nil)
            try await namespace.api("PATCH", "kafkahealers/trial", #"{"spec":{"config":{"store":{"ephemeral":true}}}}"#)
            try await reason("Starting", of: "trial")

            try await namespace.api("DELETE", "kafkahealers/production")
            try await waitUntil("the objects to be removed") {
                try await ["deployments/production", "configmaps/production-config", "services/production"].asyncMap {
                    try await namespace.field("metadata.uid", of: $0)
                }.allSatisfy { $0 == nil }
            }
            #expect(!running.complaint.contains("403"), "\(running.complaint)")
        }
    }
}
