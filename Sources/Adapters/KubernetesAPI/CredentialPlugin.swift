// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Glibc
import RunVocabulary
import RunbookYAML
import Subprocess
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
    private static let outputLimit = 1 << 20
    /// The most seconds for which a credential is reused.
    private static let lifetime = 300
    private static let pauseAfterFailure = Duration.seconds(5)
    /// The latest execution of each plugin, which concurrent probes share.
    private static let executions = Mutex<[CredentialPlugin: Task<Outcome, Never>]>([:])

    private let command: String
    private let arguments: [String]
    private var environment: [String: String] = [:]

    init(_ exec: YAMLNode, command: String) {
        self.command = command
        self.arguments = (exec["args"]?.sequence ?? []).compactMap { $0.scalar?.text }
        for variable in exec["env"]?.sequence ?? [] {
            self.environment[variable.text("name") ?? ""] = variable.text("value") ?? ""
        }
        let version = JSON.string(exec.text("apiVersion") ?? "client.authentication.k8s.io/v1")
        let request: JSON = ["apiVersion": version, "kind": "ExecCredential", "spec": ["interactive": false]]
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
            return (.success(Credential(token: token, identity: identity)), .now + .seconds(min(left, Self.lifetime) - 10))
        } catch {
            return (.failure(error), .now + Self.pauseAfterFailure)
        }
    }

    private func output() async throws(KubernetesError) -> String {
        let result = await withTaskGroup(of: Result<String, KubernetesError>.self) { group in
            group.addTask { await self.execute() }
            group.addTask {
                try? await Task.sleep(for: Self.timeLimit, clock: .continuous)
                return self.failure("it did not end within \(Self.timeLimit)")
            }
            defer { group.cancelAll() }
            return await group.next() ?? self.failure("it was cancelled")
        }
        return try result.get()
    }

    private func execute() async -> Result<String, KubernetesError> {
        var variables: [Environment.Key: String?] = [:]
        for (name, value) in self.environment {
            variables[Environment.Key(stringLiteral: name)] = value
        }
        do {
            let result = try await Subprocess.run(
                .name("env"),
                arguments: Arguments(["--", self.command] + self.arguments),
                environment: .inherit.updating(variables),
                output: .string(limit: Self.outputLimit),
                error: .string(limit: Self.outputLimit)
            )
            let (output, complaint): (String?, String?) = (result.standardOutput, result.standardError)
            guard result.terminationStatus.isSuccess else {
                let line = complaint?.split(whereSeparator: \.isNewline).last?.prefix(200)
                return self.failure(line.map { String($0) } ?? "\(result.terminationStatus)")
            }
            return .success(output ?? "")
        } catch {
            return self.failure("\(error)")
        }
    }

    private func failure(_ reason: String) -> Result<String, KubernetesError> {
        .failure(KubernetesError("the kubeconfig's program '\(self.command)' failed: \(reason)"))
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
