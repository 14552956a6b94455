// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Glibc
import LocalPrograms
import RunVocabulary
import RunbookYAML
import Synchronization
import SystemIO

/// The `exec` program of a kubeconfig, with which managed clusters issue short-lived credentials.
struct CredentialPlugin: Hashable, Sendable {
    struct Credential: Sendable {
        let token: Secret<String>?
        let identity: TLSConnection.Identity?
    }

    private typealias Outcome = (result: Result<Credential, KubernetesError>, expiry: ContinuousClock.Instant)

    private static let timeLimit = Duration.seconds(20)
    /// The most seconds for which a credential is reused.
    private static let lifetime = 300
    private static let pauseAfterFailure = Duration.seconds(5)
    /// The latest execution of each plugin, which concurrent probes share.
    private static let executions = Mutex<[CredentialPlugin: Task<Outcome, Never>]>([:])

    private let command: String
    private let arguments: [String]
    private var environment: [String: String] = [:]

    /// Creates the plugin; `cluster` describes the cluster to a program that has asked for that.
    init(_ exec: YAMLNode, command: String, cluster: JSON?) {
        self.command = command
        self.arguments = (exec["args"]?.sequence ?? []).compactMap { $0.scalar?.text }
        for variable in exec["env"]?.sequence ?? [] {
            self.environment[variable.text("name") ?? ""] = variable.text("value") ?? ""
        }
        let version = JSON.string(exec.text("apiVersion") ?? "client.authentication.k8s.io/v1")
        var spec = [JSONMember("interactive", false)]
        if let cluster {
            spec.append(JSONMember("cluster", cluster))
        }
        let request: JSON = ["apiVersion": version, "kind": "ExecCredential", "spec": .object(spec)]
        self.environment["KUBERNETES_EXEC_INFO"] = request.text
    }

    func credential() async throws(KubernetesError) -> Credential {
        let known = Self.executions.withLock { $0[self] }
        if let outcome = await known?.value, .now < outcome.expiry {
            return try outcome.result.get()
        }
        let execution = Self.executions.withLock { executions in
            if let newer = executions[self], newer != known {
                return newer
            }
            let execution = Task(executorPreference: QueueExecutor.shared) { await self.outcome() }
            executions[self] = execution
            return execution
        }
        return try await execution.value.result.get()
    }

    private func outcome() async -> Outcome {
        do throws(KubernetesError) {
            let output = try await self.output()
            let status = (try? JSON(parsing: output))?["status"]
            let token = status?["token"]?.stringValue.map { Secret($0) }
            let identity = status?["clientCertificateData"]?.stringValue.map {
                TLSConnection.Identity(certificate: $0, key: status?["clientKeyData"]?.stringValue ?? $0)
            }
            guard token != nil || identity != nil else {
                throw KubernetesError("the kubeconfig's program '\(self.command)' printed no credential")
            }
            let left = status?["expirationTimestamp"]?.stringValue.flatMap(Self.seconds(until:)) ?? Self.lifetime
            // The margin covers a request that is on its way.
            return (
                .success(Credential(token: token, identity: identity)), .now + .seconds(min(left, Self.lifetime) - 10)
            )
        } catch {
            return (.failure(error), .now + Self.pauseAfterFailure)
        }
    }

    private func output() async throws(KubernetesError) -> String {
        let problem: String
        do {
            let output = try await LocalProgram([self.command] + self.arguments, adding: self.environment).run(
                within: Self.timeLimit
            )
            guard output.status != 0 else {
                return output.standardOutput
            }
            problem = output.summary
        } catch {
            problem = error.message
        }
        throw KubernetesError("the kubeconfig's program '\(self.command)' \(problem)")
    }

    /// Returns the seconds until a UTC time such as `2026-01-31T12:00:00Z`.
    private static func seconds(until text: String) -> Int? {
        let parts = text.split { !$0.isNumber }.compactMap { Int32($0) }
        guard parts.count >= 6, text.hasSuffix("Z") else {
            return nil
        }
        var date = tm()
        (date.tm_year, date.tm_mon, date.tm_mday) = (parts[0] - 1900, parts[1] - 1, parts[2])
        (date.tm_hour, date.tm_min, date.tm_sec) = (parts[3], parts[4], parts[5])
        return timegm(&date) - time(nil)
    }
}
