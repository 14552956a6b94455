// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import KubernetesAPI
import RunPlan
import ServerFixtures
import TestSupport
import Testing

extension OnKubernetes {
    @Suite struct LoginTests {
        private static let probe = ["probe", "kubernetes", "--namespace", "logins", "--pod", "kafka-0"]

        @Test func `every kind of credential is accepted`() async throws {
            let namespace = try await Namespace("logins")
            let server = namespace.server
            try await namespace.deployKafka(replicas: 1)
            try await server.kubectl(
                "create",
                "rolebinding",
                "client",
                "--namespace",
                "logins",
                "--role",
                "healer-logins",
                "--user",
                "client"
            )
            func base64(_ name: String) throws -> String {
                try Data(contentsOf: URL(fileURLWithPath: "\(server.directory)/\(name)")).base64EncodedString()
            }
            let token = try await namespace.token()
            let credential = #"{\"status\":{\"token\":\"%s\"}}"#
            let users = [
                "{ token: \(token) }",
                "{ client-certificate: \(server.directory)/client.crt, client-key: \(server.directory)/client.key }",
                "{ client-certificate-data: \(try base64("client.crt")), client-key-data: \(try base64("client.key")) }",
                #"{ exec: { command: sh, args: [-c, 'printf "\#(credential)" $T'], env: [{ name: T, value: \#(token) }] } }"#,
            ]
            for user in users {
                let kubeconfig = server.kubeconfig(user: user).replacing(
                    "certificate-authority: \(server.authorities)",
                    with: "certificate-authority-data: \(try base64("apiserver.crt"))"
                )
                // Discovery needs the credential while the configuration is loaded.
                let nodes =
                    "cluster: { nodes: [{ discover: { kubernetes: { namespace: logins, selector: app=kafka } } }] }"
                let project = try Project([
                    "selfheal.yaml": "\(nodes)\nkubernetes: { kubeconfig: config }", "config": kubeconfig,
                ])
                let outcome = try await Selfheal.run(project.arguments(Self.probe))
                #expect(
                    outcome.status == 0 && outcome.output.contains("Running") && outcome.complaint.isEmpty,
                    "\(user.prefix(20)): \(outcome)"
                )
            }

            // A private mount namespace puts the service account's files where a pod has them.
            let node = "cluster: { nodes: [{ host: kafka-0.brokers.logins.svc.cluster.local }] }"
            let project = try Project(["config.yaml": node, "token": token])
            let script = """
                mount -t tmpfs none /var/run/ && mkdir -p $1 && cp $2 $1/token && cp $3 $1/ca.crt && shift 3 && exec "$@"
                """
            let files = [
                "/var/run/secrets/kubernetes.io/serviceaccount", "\(project.directory)/token", server.authorities,
            ]
            let environment = [
                "KUBERNETES_SERVICE_HOST": "127.0.0.1",
                "KUBERNETES_SERVICE_PORT": "\(URL(string: server.url)?.port ?? 0)",
                "CONFIG_PATH": "\(project.directory)/config.yaml",
            ]
            let words = ["--map-root-user", "--mount", "sh", "-c", script, "sh"] + files + [Selfheal.path] + Self.probe
            let inside = try await Running(words, program: "/usr/bin/unshare", environment: environment).end()
            #expect(inside.status == 0 && inside.output.contains("Running"), "\(inside)")
        }

        @Test(arguments: [
            ("{ auth-provider: { name: oidc } }", "uses 'auth-provider', which is not supported"),
            ("{ client-certificate-data: '!' }", "is not a PEM file in base64"),
            ("{ exec: { command: sh, args: [-c, 'echo log in first >&2; exit 1'] } }", "status 1: log in first"),
            ("{ token: wrong }", "Unauthorized"),
        ])
        func `an unusable credential is explained`(user: String, message: String) async throws {
            let kubeconfig = try #require(SharedKubernetes.server).kubeconfig(user: user)
            let project = try Project([
                "selfheal.yaml": "cluster: {}\nkubernetes: { kubeconfig: config }", "config": kubeconfig,
            ])
            let outcome = try await Selfheal.run(project.arguments(Self.probe))
            #expect("\(outcome)".contains(message), "\(outcome)")
        }

        @Test func `a program that asks for the cluster's information gets it`() async throws {
            let server = try #require(SharedKubernetes.server)
            let user = "{ exec: { command: sh, args: [-c, '. ${0%/*}/login', PATH], provideClusterInfo: true } }"
            let extensions =
                "extensions: [{ name: client.authentication.k8s.io/exec, extension: { audience: [a, 1] } }]"
            let project = try Project([
                "selfheal.yaml": "cluster: {}\nkubernetes: { kubeconfig: config }",
                "login": #"printf %s "$KUBERNETES_EXEC_INFO" >"$0"; echo '{"status":{"token":"admin"}}'"#,
            ])
            let kubeconfig = server.kubeconfig(user: user.replacing("PATH", with: "\(project.directory)/info"))
                .replacing("server:", with: "\(extensions), server:")
            _ = try Selfheal.write(kubeconfig, "config", in: project.directory)
            _ = try await Selfheal.run(project.arguments(Self.probe))
            let info = try String(contentsOfFile: "\(project.directory)/info", encoding: .utf8)
            let authorities = try Data(contentsOf: URL(fileURLWithPath: server.authorities)).base64EncodedString()
            let cluster =
                #""server":"\#(server.url)","certificate-authority-data":"\#(authorities)","config":{"audience":["a",1]}"#
            #expect(info.contains(#""cluster":{\#(cluster)}"#), "\(info)")
        }

        @Test func `a watch reports a change, a timeout and an expired version`() async throws {
            let server = try #require(SharedKubernetes.server)
            let transfer = CurlTransfer()
            let client = KubernetesClient(
                KubernetesAccess(kubeconfig: server.kubeconfig, context: nil),
                transfer: transfer
            )
            let healers = "/apis/kafkahealing.io/v1/namespaces/default/kafkahealers"
            try await server.kubectl("wait", "--for", "condition=established", "crd/kafkahealers.kafkahealing.io")
            // The first request for a new resource starts its cache, and watches get status 429 until that is filled.
            try await waitUntil("the server to accept watches") {
                (try? await server.kubectl("get", "--raw", "\(healers)?watch=1&timeoutSeconds=1")) != nil
            }
            let version = try await client.list(healers).version
            #expect(try await client.watch(healers, since: version, seconds: 1) == .timedOut)
            #expect(try await client.watch(healers, since: "1", seconds: 60) == .expired)
            let healer =
                "{ apiVersion: kafkahealing.io/v1, kind: KafkaHealer, metadata: { name: a }, spec: { config: {} } }"
            try await server.kubectl("create", "--filename", "-", input: "---\n\(healer)")
            #expect(try await client.watch(healers, since: version, seconds: 60) == .changed)
            await transfer.shutdown()
        }
    }
}
