// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
package import Failover
import ProbeKafka
package import RunPlan
package import RunVocabulary
import SystemIO

/// The inputs of the failover's probes and commands that the inventory does not have.
package struct FailoverContext: Sendable {
    /// Parses the settings, which most runs never need.
    let settings: @Sendable () -> Result<FailoverSettings, FailoverSettings.Invalid>
    /// The name under which the lock is taken, or `nil` for a caller that only reads.
    package var holder: String?
    /// Whether the caller is a retry that skips taking the lock, because the holder took it.
    package var inheritsLock = false
    /// Whether the site fails over with its own programs, and so has no coordinator to ask.
    package var usesSitePrograms = false
    /// Whether a fence is judged by the cluster's records, as it is at a site with a coordinator and outside a move.
    package var measuresFences = false
    /// Returns the daemon's last measurement of a cluster.
    package var measurement: @Sendable (_ source: String) async -> Measurement? = { _ in nil }
    /// Returns the approvers that the runbook needs and that cannot sign in, such as `role:cto`.
    package var absentApprovers: @Sendable () async -> [String] = { [] }
    let member = Coordinator.Member()
    let listeners = KnownListeners()

    package init(
        holder: String?,
        settings: @escaping @Sendable () -> Result<FailoverSettings, FailoverSettings.Invalid>
    ) {
        self.settings = settings
        self.holder = holder
    }
}

/// The reason that a failover's probe or command could not do its work.
package struct FailoverProblem: Error {
    package let message: String
    let cause: KafkaProblem?

    init(_ message: String, cause: KafkaProblem? = nil) {
        (self.message, self.cause) = (message, cause)
    }
}

/// Two mirrored clusters and their coordinator.
package struct FailoverSite: Sendable {
    let runner: LiveProbeRunner
    let inventory: Inventory
    var context: FailoverContext
    package let settings: FailoverSettings
    var timeout: Milliseconds
    /// How long a coordinator that cannot be read is tried again.
    var patience = Duration.zero
    /// Whether an assessment does so too, as that of a run must.
    var waitsForCoordinator = false

    package init(_ runner: LiveProbeRunner, in inventory: Inventory, timeout: Milliseconds) throws(FailoverProblem) {
        guard let context = runner.failover else {
            throw FailoverProblem("it is available only in a runbook; use 'selfheal failover status'")
        }
        (self.context, self.settings) = (context, try context.settings().mapError { FailoverProblem($0.message) }.get())
        (self.runner, self.inventory, self.timeout) = (runner, inventory, timeout)
    }

    var now: Instant { SystemWallClock().now }
    var coordinator: Coordinator { Coordinator(site: self) }

    func nodes(_ role: String, of cluster: String) -> [Node] {
        let scope = self.inventory.scope(ofCluster: cluster, role: role)
        return self.inventory.nodes.filter { $0.roles.contains(role) && scope.contains($0) }
    }

    func brokers(of cluster: String) throws(FailoverProblem) -> [Node] {
        let brokers = self.nodes(RoleTraits.kafkaBroker.name, of: cluster)
        guard !brokers.isEmpty else {
            throw FailoverProblem("the configuration has no Kafka broker in '\(cluster.printable)'")
        }
        return brokers
    }

    func connect(to cluster: String, prefersOpenPort: Bool = false) async throws(FailoverProblem) -> MirroredCluster {
        let broker = try self.brokers(of: cluster)[0]
        return try await self.explaining("\(cluster) cannot be reached") {
            let (probe, brokers) = try self.runner.kafkaCluster(of: broker, in: self.inventory, self.timeout)
            return try await MirroredCluster(
                ClusterAccess(probe, brokers: brokers, using: self.runner.prober),
                prefersOpenPort: prefersOpenPort
            )
        }
    }

    /// Puts the subject before the description of a Kafka problem.
    func explaining<Value>(_ subject: String, _ body: () async throws -> Value) async throws(FailoverProblem) -> Value {
        do {
            return try await body()
        } catch let problem as FailoverProblem {
            throw problem
        } catch {
            throw FailoverProblem(
                "\(subject): \((error as? LiveProbeRunner.KafkaSetupProblem)?.message ?? "\(error)")",
                cause: error as? KafkaProblem
            )
        }
    }

    /// Sends a request with the settings of its endpoint, and returns any response.
    func send(_ method: String, _ url: String, _ body: JSON? = nil) async throws(FailoverProblem) -> HTTPResponse {
        let headers = body == nil ? [] : [HTTPHeader("Content-Type", "application/json")]
        let request = HTTPRequest(method: method, url: url, headers: headers, body: body?.bytes, responseLimit: 4 << 20)
        var received: HTTPResponse?
        // A change of Connect's offsets waits for its workers.
        let limit = min(self.timeout, .seconds(method == "PATCH" ? 60 : 5))
        let facts = await self.runner.send(request, in: self.inventory, limit) { response in
            received = response
            return [:]
        }
        guard let received else {
            throw FailoverProblem(facts["problem"]?.text ?? "no response")
        }
        return received
    }
}

extension HTTPResponse {
    var json: JSON? { try? JSON(parsing: self.body) }

    /// The status and the start of the body.
    var summary: String {
        let text = String(decoding: self.body, as: UTF8.self).plainOutput.prefix(200).prefix { !$0.isNewline }
        return "status \(self.status)\(text.isEmpty ? "" : " \(text)")"
    }
}
