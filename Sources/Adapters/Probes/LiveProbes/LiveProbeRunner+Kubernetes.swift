// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import KubernetesAPI
import RunPlan
import RunVocabulary

/// Kubernetes pod probes.
extension LiveProbeRunner {
    /// The body limit.
    ///
    /// One pod takes about ten thousand bytes.
    private static let podsBodyLimit = 16 << 20

    func askKubernetes(
        _ asked: ProbeCall<String>,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let access = inventory.kubernetes else {
            let problem = "the address of the Kubernetes API is not configured; add kubernetes: { url: … }"
            return .failed(.unconfigured, problem)
        }
        for name in [asked.namespace, asked.pod].compactMap({ $0 }) where !KubernetesName.isValid(name) {
            return .failed(.unconfigured, "'\(name)' is not a valid Kubernetes name")
        }
        let login: KubernetesLogin
        do {
            login = try await KubernetesLogin(access, secrets: self.secrets)
        } catch {
            return .failed(.unconfigured, error.message)
        }
        let pods = "namespaces/\(asked.namespace)/pods"
        let path =
            asked.pod.map { "\(pods)/\($0)" } ?? "\(pods)?labelSelector=\(WebURL.escaped(asked["selector"] ?? ""))"
        let deadline = ContinuousClock.now + timeout.duration
        var facts = await self.askForJSON(Self.request("/api/v1/\(path)", login), in: inventory, timeout) {
            KubernetesAnswer(asked, $0, $1).facts
        }
        if facts["pods"] == .int(0),
            let problem = await self.doubt(about: asked.namespace, login, in: inventory, by: deadline)
        {
            facts = facts.filter { ["answered", "latency"].contains($0.key) }
            facts["problem"] = .string(problem)
        }
        if facts["reason"] == .string("NotFound") || facts["reason"] == .string("Terminating"), let name = asked.pod,
            let pod = PodName(namespace: asked.namespace, name: name),
            await self.isScaledDown(pod, login, in: inventory, by: deadline)
        {
            facts["reason"] = .string(ProbeDescriptor.scaledDownReason)
            facts["problem"] = .string("the pod \(pod) was removed by a scale-down; remove or retire its node")
        }
        return Self.masking(login.secrets, in: facts)
    }

    private static func request(_ path: String, _ login: KubernetesLogin) -> HTTPRequest {
        var request = HTTPRequest(url: "", headers: [HTTPHeader("Accept", "application/json")])
        request.responseLimit = self.podsBodyLimit
        login.authorize(&request, path: path)
        return request
    }

    private func object(
        at path: String,
        _ login: KubernetesLogin,
        in inventory: Inventory,
        by deadline: ContinuousClock.Instant
    ) async -> JSON? {
        var answer: JSON?
        _ = await self.askForJSON(Self.request(path, login), in: inventory, Milliseconds(deadline - .now)) { _, json in
            answer = json
            return [:]
        }
        return answer
    }

    /// Whether the pod's StatefulSet or StrimziPodSet can be read, and no longer has the pod.
    private func isScaledDown(
        _ pod: PodName,
        _ login: KubernetesLogin,
        in inventory: Inventory,
        by deadline: ContinuousClock.Instant
    ) async -> Bool {
        for path in PodSet(of: pod)?.paths ?? [] {
            if let object = await self.object(at: path, login, in: inventory, by: deadline),
                let isWanted = PodSet.wants(pod, in: object)
            {
                return !isWanted
            }
        }
        return false
    }

    /// The reason why a namespace may not exist; `nil` if it does.
    ///
    /// The API reports a pod in a mistyped namespace exactly like a deleted pod.
    private func doubt(
        about namespace: String,
        _ login: KubernetesLogin,
        in inventory: Inventory,
        by deadline: ContinuousClock.Instant
    ) async -> String? {
        func get(_ path: String) async -> JSON? {
            await self.object(at: "/api/v1/\(path)", login, in: inventory, by: deadline)
        }
        let pods = await get("namespaces/\(namespace)/pods?limit=1")?["items"]?.arrayValue
        if pods?.isEmpty == false { return nil }
        let answer = await get("namespaces/\(namespace)")
        if answer?["kind"]?.stringValue == "Namespace" { return nil }
        if answer?["reason"]?.stringValue == "NotFound" { return "the namespace '\(namespace)' does not exist" }
        // An account that may list pods here but not everywhere has a RoleBinding here, so the namespace exists.
        if pods != nil, await get("pods?limit=1")?["reason"]?.stringValue == "Forbidden" { return nil }
        return "no pod was found, and the namespace '\(namespace)' may not exist; "
            + "check its name, and allow the account to 'get' it"
    }
}

/// The response of `/api/v1/namespaces/NAME/pods`.
struct KubernetesAnswer {
    let facts: [String: Fact]

    init(_ asked: ProbeCall<String>, _ status: Int, _ json: JSON) {
        switch json["kind"]?.stringValue {
        case "Status": self.facts = Self.refusal(asked, status, json)
        case "Pod":
            guard let name = asked.pod, let pod = Pod(json), pod.name == name, pod.namespace == asked.namespace else {
                self.facts = ["problem": .string("the response describes another pod, or has an unexpected format")]
                return
            }
            self.facts = Self.sum([pod])
        case "PodList":
            self.facts = Self.list(asked, json)
        default:
            self.facts = ["problem": .string("not Kubernetes: status \(status), and the response is not a pod")]
        }
    }

    /// Converts an error response.
    ///
    /// A missing pod is a definite answer, but any other error leaves the facts unknown.
    private static func refusal(_ asked: ProbeCall<String>, _ status: Int, _ json: JSON) -> [String: Fact] {
        let details = json["details"]
        if status == 404, json["reason"]?.stringValue == "NotFound", let name = asked.pod,
            details?["kind"]?.stringValue == "pods", details?["name"]?.stringValue == name
        {
            return [
                "ready": .bool(false), "pods": .int(0), "ready_pods": .int(0), "not_ready": .strings([]),
                "reason": .string("NotFound"), "restarts": .int(0),
                "problem": .string("there is no pod '\(name)' in '\(asked.namespace)'"),
            ]
        }
        let reason = json["reason"]?.stringValue ?? "status \(status)"
        let message = json["message"]?.stringValue?.plainLine ?? "no reason given"
        return ["problem": .string(MetricText.cut("\(reason): \(message)"))]
    }

    private static func list(_ asked: ProbeCall<String>, _ json: JSON) -> [String: Fact] {
        guard asked.pod == nil, let items = json["items"]?.arrayValue else {
            return ["problem": .string("the response is not the requested list of pods")]
        }
        guard json["metadata"]?["continue"]?.stringValue ?? "" == "" else {
            return ["problem": .string("the list of pods in the response is incomplete")]
        }
        let pods = items.compactMap { Pod($0) }
        guard pods.count == items.count, pods.allSatisfy({ $0.namespace == asked.namespace }) else {
            return ["problem": .string("the list contains an item that is not a pod of '\(asked.namespace)'")]
        }
        // Finished jobs and evicted pods stay in the list.
        return self.sum(pods.filter { !$0.hasEnded })
    }

    private static func sum(_ pods: [Pod]) -> [String: Fact] {
        let others = pods.filter { !$0.isReady }
        var facts: [String: Fact] = [
            "problem": .string(""), "pods": .int(Int64(pods.count)),
            "ready_pods": .int(Int64(pods.count - others.count)),
            "not_ready": .strings(others.map(\.name)),
            "reason": .string(others.first?.reason ?? ""),
            "restarts": .int(pods.reduce(0) { $0 + $1.restarts }),
        ]
        guard let first = pods.first else {
            // A typo in the labels would look the same.
            facts["problem"] = .string("no pod has these labels")
            return facts
        }
        facts["ready"] = .bool(others.isEmpty)
        facts["phase"] =
            pods.allSatisfy { $0.phase == first.phase }
            ? .string(first.phase) : .unknown("the pods are in several phases")
        return facts
    }
}

/// The relevant fields of a pod.
private struct Pod {
    let name: String
    let namespace: String
    let phase: String
    let isReady: Bool
    /// The Kubernetes reason that it is not ready, such as `CrashLoopBackOff`.
    let reason: String
    let restarts: Int64

    /// Fails if the JSON is not a pod.
    init?(_ json: JSON) {
        guard let metadata = json["metadata"], let name = metadata["name"]?.stringValue,
            let namespace = metadata["namespace"]?.stringValue, let status = json["status"],
            let phase = status["phase"]?.stringValue
        else {
            return nil
        }
        let condition = status["conditions"]?.arrayValue?.first { $0["type"]?.stringValue == "Ready" }
        let containers = status["containerStatuses"]?.arrayValue ?? []
        // Sidecars are init containers too.
        let initContainers = status["initContainerStatuses"]?.arrayValue ?? []
        let isLeaving = metadata["deletionTimestamp"]?.stringValue != nil
        self.name = MetricText.cut(name)
        self.namespace = namespace
        self.phase = MetricText.cut(phase)
        self.isReady = condition?["status"]?.stringValue == "True" && !isLeaving
        let waiting = containers.compactMap { $0["state"]?["waiting"]?["reason"]?.stringValue }
        var reasons = isLeaving ? ["Terminating"] : []
        reasons += initContainers.compactMap(Self.initFailure) + waiting
        reasons.append(condition?["reason"]?.stringValue ?? phase)
        self.reason = self.isReady ? "" : MetricText.cut(reasons[0])
        // Clamp each count, so that an invalid one cannot corrupt the sum.
        self.restarts = (initContainers + containers).reduce(0) { sum, container in
            sum + min(max(0, container["restartCount"]?.intValue ?? 0), Int64(Int32.max))
        }
    }

    /// The failure of an init container as kubectl shows it, such as `Init:CrashLoopBackOff`.
    private static func initFailure(_ container: JSON) -> String? {
        if let ended = container["state"]?["terminated"], ended["exitCode"]?.intValue != 0 {
            return "Init:\(ended["reason"]?.stringValue ?? "Error")"
        }
        let waiting = container["state"]?["waiting"]?["reason"]?.stringValue
        return waiting.flatMap { $0 == "PodInitializing" ? nil : "Init:\($0)" }
    }

    var hasEnded: Bool {
        self.phase == "Succeeded" || self.phase == "Failed"
    }
}

extension ProbeCall<String> {
    fileprivate var namespace: String { self[required: "namespace"] }
    fileprivate var pod: String? { self["pod"] }
}
