// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A real Kubernetes API server and controller manager on loopback, with RBAC and without a kubelet.
package final class KubernetesServer: @unchecked Sendable {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private let etcd: EtcdServer
    private let port: ClosedPort
    /// Only changed by ``start(controllers:)`` and ``stop()``.
    private var processes: [TestProcess] = []

    package var directory: String { self.etcd.directory }
    package var url: String { "https://127.0.0.1:\(self.port.port)" }
    /// The PEM file with which clients verify the server.
    package var authorities: String { "\(self.directory)/apiserver.crt" }
    /// The administrator's kubeconfig.
    package var kubeconfig: String { "\(self.directory)/admin.conf" }

    package static let isInstalled = ["kube-apiserver", "kubectl", "helm"].allSatisfy { path(of: $0) != nil }

    /// Finds a program on the `PATH`, or where `scripts/packages test` installs it.
    private static func path(of program: String) -> String? {
        let repository = URL(fileURLWithPath: #filePath).appending(path: "../../../..").standardizedFileURL.path
        let installed = ["server", "client", "helm"].map { "\(repository)/.build/kubernetes-\($0)/bin" }
        let path = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map(String.init)
        return (path + installed).map { "\($0)/\(program)" }.first(where: FileManager.default.isExecutableFile)
    }

    private init(etcd: EtcdServer) throws {
        self.etcd = etcd
        self.port = try ClosedPort()
    }

    deinit {
        self.stop()
    }

    /// Starts etcd, the API server and the controllers, and waits until the API is ready.
    package static func start(controllers: Bool = true) async throws -> KubernetesServer {
        let server = try KubernetesServer(etcd: try await EtcdServer.started())
        let key = "\(server.directory)/accounts.key"
        _ = try await runProgram("/usr/bin/openssl", ["genrsa", "-out", key, "2048"])
        try Data("admin,admin,1,system:masters\n".utf8).write(to: URL(fileURLWithPath: "\(server.directory)/tokens"))
        try Data(server.kubeconfig(user: "{ token: admin }").utf8).write(to: URL(fileURLWithPath: server.kubeconfig))
        let clientAuthority = try await server.makeClientCertificate()
        try server.launch(
            "kube-apiserver",
            """
            --etcd-servers \(server.etcd.url) --bind-address 127.0.0.1 --advertise-address 127.0.0.1
            --endpoint-reconciler-type none --secure-port \(server.port.port) --permit-address-sharing
            --cert-dir \(server.directory) --token-auth-file \(server.directory)/tokens --authorization-mode RBAC
            --client-ca-file \(clientAuthority) --service-cluster-ip-range 10.96.0.0/24
            --service-account-issuer \(server.url) --service-account-key-file \(key)
            --service-account-signing-key-file \(key)
            """
        )
        let ready = ["-fsk", "--noproxy", "*", "-m", "5", "-H", "Authorization: Bearer admin", "\(server.url)/readyz"]
        try await waitUntil("the API server to become ready") { try await runProgram("/usr/bin/curl", ready) == 0 }
        if controllers {
            try server.launch(
                "kube-controller-manager",
                """
                --kubeconfig \(server.kubeconfig) --secure-port 0 --leader-elect=false
                --controllers statefulset,disruption,serviceaccount,garbagecollector,deployment,replicaset
                """
            )
        }
        return server
    }

    /// Creates `client.crt` and `client.key` for the user `client`; the certificate is its own authority.
    private func makeClientCertificate() async throws -> String {
        let words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=client -days 2"
        let files = ["-keyout", "\(self.directory)/client.key", "-out", "\(self.directory)/client.crt"]
        _ = try await runProgram("/usr/bin/openssl", words.split(separator: " ").map(String.init) + files)
        return "\(self.directory)/client.crt"
    }

    private func launch(_ program: String, _ arguments: String) throws {
        let words = arguments.split(whereSeparator: \.isWhitespace).map(String.init)
        self.processes.append(try TestProcess(Self.path(of: program) ?? program, words))
    }

    package func stop() {
        while let process = self.processes.popLast() {
            process.stop()
        }
        self.etcd.stop()
    }

    /// Returns the text of a kubeconfig for this server, with a user in flow style.
    package func kubeconfig(user: String) -> String {
        """
        apiVersion: v1
        kind: Config
        current-context: test
        clusters: [{ name: test, cluster: { server: "\(self.url)", certificate-authority: \(self.authorities) } }]
        users: [{ name: test, user: \(user) }]
        contexts: [{ name: test, context: { cluster: test, user: test } }]
        """
    }

    /// Runs `kubectl` as the administrator, and returns its output.
    @discardableResult
    package func kubectl(_ arguments: String..., input: String = "") async throws -> String {
        try await self.run("kubectl", ["--cache-dir", "\(self.directory)/cache"] + arguments, input: input)
    }

    @discardableResult
    package func helm(_ arguments: String...) async throws -> String {
        try await self.run("helm", arguments, input: "")
    }

    private func run(_ program: String, _ arguments: [String], input: String) async throws -> String {
        let words = ["--kubeconfig", self.kubeconfig] + arguments
        let path = Self.path(of: program) ?? program
        let outcome = try await TestProcess(path, words, input: .bytes(Array(input.utf8)), output: .captured).end()
        guard outcome.status == 0 else {
            throw Failure(description: "\(program) \(arguments.joined(separator: " ")): \(outcome.complaint)")
        }
        return outcome.output.trimmingCharacters(in: .newlines)
    }
}
