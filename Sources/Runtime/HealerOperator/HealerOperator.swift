// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KubernetesAPI
import RunVocabulary
import SystemIO

/// Keeps a ConfigMap, a Deployment and a Service for each `KafkaHealer` of one namespace.
///
/// It keeps no state: after every change it lists the resources again, so a missed or expired watch loses nothing.
package struct HealerOperator: Sendable {
    private struct Condition {
        var isReady = false
        let reason: String
        var message: String
    }

    /// The longest time between two reconciliations, which also repair a changed ConfigMap or Service.
    private static let resyncSeconds = 120
    private static let pause = Duration.milliseconds(500)
    private static let pauseAfterFailure = Duration.seconds(5)

    private let client: KubernetesClient
    private let namespace: String
    private let image: String
    private let serviceAccount: String
    /// The daemons' user and group, or `nil` if the platform assigns them.
    private let userID: Int64?
    private let log: @Sendable (String) -> Void

    package init(
        client: KubernetesClient,
        namespace: String,
        image: String,
        serviceAccount: String,
        userID: Int64?,
        log: @escaping @Sendable (String) -> Void
    ) {
        self.client = client
        self.namespace = namespace
        self.image = image
        self.serviceAccount = serviceAccount
        self.userID = userID
        self.log = log
    }

    private var healers: String { "/apis/kafkahealing.io/v1/namespaces/\(self.namespace)/kafkahealers" }
    private var deployments: String { "/apis/apps/v1/namespaces/\(self.namespace)/deployments" }
    private var configMaps: String { "/api/v1/namespaces/\(self.namespace)/configmaps" }

    /// Checks that the resource is defined and may be read.
    package func check() async throws(KubernetesError) {
        _ = try await self.client.list(self.healers)
    }

    /// Reconciles until the task is cancelled.
    package func run() async {
        while !Task.isCancelled {
            var pause = Self.pause
            do {
                try await self.reconcileAndWait()
            } catch {
                self.log("\(error.message); trying again in \(Self.pauseAfterFailure)")
                pause = Self.pauseAfterFailure
            }
            try? await Task.sleep(for: pause, clock: .continuous)
        }
    }

    private func reconcileAndWait() async throws(KubernetesError) {
        let healers = try await self.client.list(self.healers)
        let deployments = try await self.client.list(self.deployments, selector: KafkaHealer.selector)
        var seconds = Self.resyncSeconds
        for healer in healers.items.compactMap(KafkaHealer.init) {
            var (condition, ready) = (Condition(reason: "", message: ""), Int64(0))
            do {
                (condition, ready) = try await self.reconcile(healer)
            } catch {
                condition = Condition(reason: "ApplyFailed", message: error.message)
                seconds = Int(Self.pauseAfterFailure.components.seconds)
            }
            try await self.report(condition, readyReplicas: ready, of: healer)
        }
        let watches = [
            (self.healers, "", healers.version), (self.deployments, KafkaHealer.selector, deployments.version),
        ]
        let failure = await withTaskGroup(of: KubernetesError?.self) { [seconds] group in
            for (path, selector, version) in watches {
                group.addTask { await self.watch(path, selector, since: version, seconds: seconds) }
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        if let failure {
            throw failure
        }
    }

    private func watch(
        _ path: String,
        _ selector: String,
        since version: String,
        seconds: Int
    ) async -> KubernetesError? {
        do {
            if try await self.client.watch(path, selector: selector, since: version, seconds: seconds) == .expired {
                self.log("the watch of \(path) has expired; listing again")
            }
            return nil
        } catch {
            return error
        }
    }

    private func reconcile(_ healer: KafkaHealer) async throws(KubernetesError) -> (Condition, readyReplicas: Int64) {
        let (configMap, deployment) = (
            "\(self.configMaps)/\(healer.configMapName)", "\(self.deployments)/\(healer.name)"
        )
        var ready: Int64 = 0
        for (kind, path) in [("ConfigMap", configMap), ("Deployment", deployment)] {
            let existing = try await self.client.object(at: path)
            ready = existing?["status"]?["readyReplicas"]?.intValue ?? 0
            if let existing, !healer.owns(existing) {
                let name = existing["metadata"]?["name"]?.stringValue ?? ""
                let message = "the \(kind) '\(name)' does not belong to this resource; rename the resource"
                return (Condition(reason: "NameInUse", message: message), 0)
            }
        }
        if let error = healer.configurationError ?? healer.storeRefusal {
            return (Condition(reason: "InvalidConfiguration", message: "\(error); nothing was changed"), ready)
        }
        _ = try await self.apply(healer.configMap, at: configMap)
        let wanted = healer.deployment(
            defaultImage: self.image,
            serviceAccount: self.serviceAccount,
            userID: self.userID
        )
        let applied = try await self.apply(wanted, at: deployment)
        var condition = Self.condition(of: applied, healer)
        do {
            try await self.applyService(of: healer)
        } catch {
            // A daemon heals without a Service.
            condition.message += "; its Service was not applied: \(error.message)"
        }
        return (condition, ready)
    }

    /// Leaves a Service of the same name alone if a user has created it.
    private func applyService(of healer: KafkaHealer) async throws(KubernetesError) {
        let path = "/api/v1/namespaces/\(self.namespace)/services/\(healer.name)"
        if let existing = try await self.client.object(at: path), !healer.owns(existing) {
            throw KubernetesError("the Service '\(healer.name)' does not belong to this resource")
        }
        _ = try await self.apply(healer.service, at: path)
    }

    private static func condition(of deployment: JSON, _ healer: KafkaHealer) -> Condition {
        guard healer.replicas > 0 else {
            return Condition(reason: "Stopped", message: "'replicas' is 0")
        }
        let status = deployment["status"]
        guard status?["observedGeneration"] == deployment["metadata"]?["generation"],
            ["replicas", "updatedReplicas", "readyReplicas"].allSatisfy({ status?[$0]?.intValue == healer.replicas })
        else {
            return Condition(reason: "Starting", message: "the daemon's pod is not ready yet")
        }
        let warning = healer.hasDurableStore ? "" : ", but its store is lost with its pod"
        return Condition(isReady: true, reason: "Running", message: "the daemon is ready\(warning)")
    }

    /// Uses server-side apply, which changes nothing if the object is as wanted, and keeps the fields of other managers.
    private func apply(_ object: JSON, at path: String) async throws(KubernetesError) -> JSON {
        let url = "\(path)?fieldManager=selfheal-operator&force=true"
        return try await self.client.send("PATCH", url, body: object, as: "application/apply-patch+yaml").get()
    }

    /// Writes the status if it has changed.
    private func report(
        _ condition: Condition,
        readyReplicas: Int64,
        of healer: KafkaHealer
    ) async throws(KubernetesError) {
        let state = JSON.string(condition.isReady ? "True" : "False")
        let last = healer.json["status"]?["conditions"]?[0]
        let since = last?["status"] == state ? last?["lastTransitionTime"]?.stringValue : nil
        let ready: JSON = [
            "type": "Ready", "status": state, "reason": .string(condition.reason),
            "message": .string(condition.message),
            "lastTransitionTime": .string(
                since ?? CivilDateTime(unixMilliseconds: SystemWallClock().now.milliseconds).rfc3339
            ),
        ]
        let status: JSON = [
            "observedGeneration": healer.json["metadata"]?["generation"] ?? 0, "readyReplicas": .int(readyReplicas),
            "conditions": [ready],
        ]
        guard status.canonical() != healer.json["status"]?.canonical() else {
            return
        }
        let path = "\(self.healers)/\(healer.name)/status"
        let reply = try await self.client.send(
            "PATCH",
            path,
            body: ["status": status],
            as: "application/merge-patch+json"
        )
        // The resource may have been deleted since it was listed.
        if reply.status != 404 {
            _ = try reply.get()
            self.log("\(healer.name): \(condition.reason): \(condition.message)")
        }
    }
}
