// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Probes

/// A small real cluster on this machine, for injecting and repairing failures.
///
/// It consists of Apache ZooKeeper servers, OpenSSH servers, and Kafka servers or stand-ins. Each host has its own
/// loopback address, all files are in one directory, and everything runs as the calling user.
/// ``down(folder:progress:)`` removes all of it.
///
/// ```
///     up ──▶ healthy ──break──▶ broken ──heal──▶ healthy
///               └─────────────────┴────── down ──▶ nothing left
/// ```
///
/// The cluster's state is in its processes and files, not in this value, so any process may ``open(_:)`` it.
package struct LabCluster: Sendable {
    let layout: Layout
    /// The record at the time the lab was opened.
    ///
    /// Only ``LabRecord/breaks`` changes afterwards.
    let record: LabRecord
    let prober: SocketProber

    init(layout: Layout, record: LabRecord) throws(LabError) {
        self.layout = layout
        self.record = record
        do throws(ProbeError) {
            self.prober = try SocketProber()
        } catch {
            throw LabError(
                .couldNotStart,
                "cannot start the probe thread: \(error)"
            )
        }
    }

    package var directory: String { self.layout.directory }
    package var configurationPath: String { self.layout.configuration }
    package var sshConfigurationPath: String { self.layout.sshConfiguration }
    package var serviceCommandPath: String { self.layout.serviceCommand }
    package var identityPath: String { self.layout.identity }
    package var clusterID: String { self.record.clusterID }
    package var members: [LabRecord.Host] { self.record.members }
    package var brokers: [LabRecord.Host] { self.record.brokers }
    package var ports: LabOptions.Ports { self.record.ports }

    /// Finds the cluster that an earlier `up` built.
    package static func open(
        _ directory: String = LabOptions.defaultDirectory
    ) throws(LabError) -> LabCluster {
        let layout = Layout(directory: directory)
        try layout.requireMarker()
        return try LabCluster(layout: layout, record: LabRecord.read(from: layout))
    }

    /// Returns the faults and heals so far, in order.
    package func history() throws(LabError) -> [Break] {
        try LabRecord.read(from: self.layout).breaks
    }

    /// Runs the service command as it would run on that host, and returns its exit status and output.
    @discardableResult
    package func service(
        _ service: Service,
        _ verb: String,
        on host: String
    ) async throws(LabError) -> (exitStatus: Int32?, output: String) {
        let outcome = try await ChildProcess.run(
            [self.layout.serviceCommand, service.rawValue, verb],
            adding: ["SELFHEAL_LAB_HOST": host]
        )
        return (outcome.exitStatus, outcome.output)
    }

    /// Runs the service command, and throws unless it succeeds.
    func require(_ service: Service, _ verb: String, on host: String) async throws(LabError) {
        try await ChildProcess.succeed(
            [self.layout.serviceCommand, service.rawValue, verb],
            adding: ["SELFHEAL_LAB_HOST": host],
            doing: "'\(service.rawValue) \(verb)' on \(host)"
        )
    }

    /// Runs the service command on several hosts concurrently, and throws unless all succeed.
    func require(_ service: Service, _ verb: String, on hosts: [LabRecord.Host]) async throws(LabError) {
        try await Concurrently.forEach(hosts) { (host) async throws(LabError) in
            try await self.require(service, verb, on: host.name)
        }
    }

    func process(_ service: Service, on host: String) -> ProcessIdentity? {
        ProcessIdentity(pidFile: self.layout.host(host).pidFile(service))
    }

    func client(of member: LabRecord.Host) -> MemberClient {
        MemberClient(host: member, port: self.record.ports.client, prober: self.prober)
    }

    /// Returns the host with this name.
    ///
    /// `what` names the kind of host in the error for an unknown name.
    func host(
        _ name: String,
        among hosts: [LabRecord.Host],
        called what: String
    ) throws(LabError) -> LabRecord.Host {
        guard let host = hosts.first(where: { $0.name == name }) else {
            let names = hosts.map(\.name).joined(separator: ", ")
            throw LabError(.unknownName, "unknown \(what) '\(name)'; available: \(names)")
        }
        return host
    }
}

/// A task group with typed errors.
enum Concurrently {
    /// Runs the body for all elements at once and throws the first error in the order of the elements.
    static func forEach<Element: Sendable>(
        _ elements: [Element],
        _ body: @escaping @Sendable (Element) async throws(LabError) -> Void
    ) async throws(LabError) {
        _ = try await Self.map(elements, body)
    }

    /// The results are in the order of the elements.
    static func map<Element: Sendable, Value: Sendable>(
        _ elements: [Element],
        _ body: @escaping @Sendable (Element) async throws(LabError) -> Value
    ) async throws(LabError) -> [Value] {
        let results = await withTaskGroup(
            of: (Int, Result<Value, LabError>).self,
            returning: [Result<Value, LabError>].self
        ) { group in
            for (index, element) in elements.enumerated() {
                group.addTask {
                    do throws(LabError) {
                        return (index, .success(try await body(element)))
                    } catch {
                        return (index, .failure(error))
                    }
                }
            }
            var results: [(Int, Result<Value, LabError>)] = []
            for await result in group {
                results.append(result)
            }
            return results.sorted { $0.0 < $1.0 }.map(\.1)
        }
        var values: [Value] = []
        for result in results {
            values.append(try result.get())
        }
        return values
    }
}
