// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KafkaSurvey
import ProbeKafka
import ProbeZooKeeper
import Probes
package import RunPlan
package import RunVocabulary
import SecretSources

/// Reads a Kafka cluster, starting from the address of one broker.
extension LiveProbeRunner {
    /// The most servers that are asked at once.
    private static let surveyWidth = 32

    /// Fails only if that broker does not list its cluster; other failures are part of the result.
    package func survey(
        from bootstrap: HostAndPort,
        access: RunPlan.KafkaAccess,
        wantsCanary: Bool
    ) async throws(BootstrapReply.Failure) -> ClusterSurvey {
        let probe = try self.surveyProbe(bootstrap, access)
        let roster: BrokerRoster
        do throws(KafkaProblem) {
            roster = try await probe.roster(using: self.prober)
        } catch {
            throw BootstrapReply.Failure(description: error.description)
        }
        guard (1...ClusterSurvey.brokerLimit).contains(roster.alive.count) else {
            let text = "it lists \(roster.alive.count) brokers, but there must be 1 to \(ClusterSurvey.brokerLimit)"
            throw BootstrapReply.Failure(description: "\(probe.endpoint.text): \(text)")
        }
        var brokers: [ClusterSurvey.Server] = []
        for broker in roster.alive {
            guard let address = UInt16(exactly: broker.port).flatMap({ HostAndPort(host: broker.host, port: $0) })
            else {
                throw BootstrapReply.Failure(description: "broker \(broker.id) advertises an invalid address")
            }
            brokers.append(ClusterSurvey.Server(id: Int(broker.id), address: address, rack: roster.racks[broker.id]))
        }
        var survey = ClusterSurvey(
            clusterID: roster.clusterID,
            isKRaft: roster.isKRaft,
            brokers: await self.inParallel(brokers) { await self.addingSettings(to: $0, access) },
            access: access
        )
        survey.product = roster.software.text
        for (query, reason) in roster.software.unsupported { survey.unsupported[query.rawValue] = reason }
        survey.absentBrokers = roster.absent.prefix(ClusterSurvey.brokerLimit).map { Int($0) }
        do throws(BootstrapReply.Failure) {
            if survey.isKRaft {
                survey.controllers = try await self.controllers(of: survey, asking: probe)
            } else {
                survey.members = try await self.members(of: survey)
            }
        } catch {
            survey.quorumProblem = error.description
        }
        if wantsCanary {
            survey.canary = await self.canary(for: survey, asking: probe)
        }
        return survey
    }

    private func surveyProbe(
        _ address: HostAndPort,
        _ access: RunPlan.KafkaAccess
    ) throws(BootstrapReply.Failure) -> KafkaProbe {
        let endpoint = KafkaEndpoint(address: address.host, port: address.port)
        var probe = KafkaProbe(endpoint: endpoint, timeout: self.observationTimeout.duration, now: 0)
        do throws(SecretReading.Problem) {
            probe.access = try self.kafkaAccess(access)
        } catch {
            throw BootstrapReply.Failure(description: "the Kafka password is unavailable: \(error.message)")
        }
        return probe
    }

    private func addingSettings(
        to server: ClusterSurvey.Server,
        _ access: RunPlan.KafkaAccess
    ) async -> ClusterSurvey.Server {
        var server = server
        do {
            let probe = try self.surveyProbe(server.address, access)
            let values = try await probe.settings(
                ServerSettings.keys,
                ofNode: Int32(clamping: server.id),
                using: self.prober
            )
            server.settings = ServerSettings(values)
        } catch {
            server.problem = "\(error)"
        }
        return server
    }

    func inParallel<Item: Sendable>(
        _ items: [Item],
        _ ask: @escaping @Sendable (Item) async -> Item
    ) async -> [Item] {
        await withTaskGroup(of: (Int, Item).self) { group in
            var results = items
            for (index, item) in items.enumerated() {
                if index >= Self.surveyWidth, let (place, result) = await group.next() { results[place] = result }
                group.addTask { (index, await ask(item)) }
            }
            for await (place, result) in group {
                results[place] = result
            }
            return results
        }
    }

    // MARK: KRaft

    private func controllers(
        of survey: ClusterSurvey,
        asking probe: KafkaProbe
    ) async throws(BootstrapReply.Failure) -> [ClusterSurvey.Server] {
        var voters = survey.settings?.voters ?? []
        if voters.isEmpty {
            voters = try await self.voters(asking: probe, preferring: survey.settings?.controllerListener)
        }
        guard voters.count <= ClusterSurvey.quorumLimit else {
            throw BootstrapReply.Failure(description: "the quorum has more than \(ClusterSurvey.quorumLimit) voters")
        }
        let servers = voters.sorted { $0.id < $1.id }.map { ClusterSurvey.Server(id: $0.id, address: $0.address) }
        return await self.inParallel(servers) { server in
            survey.isCombined(server) ? server : await self.addingSettings(to: server, survey.access.forControllers)
        }
    }

    private func voters(
        asking probe: KafkaProbe,
        preferring name: String?
    ) async throws(BootstrapReply.Failure) -> [(id: Int, address: HostAndPort)] {
        let listeners: [VoterListener]
        do throws(KafkaProblem) {
            listeners = try await probe.voterListeners(using: self.prober)
        } catch {
            throw BootstrapReply.Failure(description: error.description)
        }
        var voters: [(id: Int, address: HostAndPort)] = []
        for (id, own) in Dictionary(grouping: listeners, by: \.node) {
            let endpoint = (own.first { $0.name.uppercased() == name } ?? own[0]).endpoint
            guard let address = HostAndPort(host: endpoint.address, port: endpoint.port) else {
                throw BootstrapReply.Failure(description: "controller \(id) has an invalid address")
            }
            voters.append((Int(id), address))
        }
        return voters
    }

    // MARK: ZooKeeper

    private func members(of survey: ClusterSurvey) async throws(BootstrapReply.Failure) -> [ClusterSurvey.Member] {
        guard let servers = survey.settings?.zooKeeper?.servers, servers.count <= ClusterSurvey.quorumLimit else {
            let text = "no broker reported a valid zookeeper.connect with at most \(ClusterSurvey.quorumLimit) servers"
            throw BootstrapReply.Failure(description: text)
        }
        var seen: Set<HostAndPort> = []
        let members = servers.filter { seen.insert($0).inserted }.map { ClusterSurvey.Member(address: $0) }
        return await self.inParallel(members) { await self.addingConfiguration(to: $0, survey.zooKeeperEncryption) }
    }

    private func addingConfiguration(
        to member: ClusterSurvey.Member,
        _ encryption: TLSOptions?
    ) async -> ClusterSurvey.Member {
        var member = member
        var probe = ZooKeeperProbe(
            address: member.address.host,
            clientPort: member.address.port,
            timeout: self.observationTimeout.duration
        )
        probe.dial = encryption.map(ZooKeeperProbe.dial)
        let answer = await probe.sendWord(.conf, using: self.prober)
        guard case .text(let text) = answer, let configuration = try? ServerConfiguration(parsing: text) else {
            member.problem =
                switch answer {
                case .notPermitted: "'conf' is not in its 4lw.commands.whitelist"
                case .notServing: "it is not serving"
                case .refused: "connection refused"
                case .unknown(let outcome): outcome.description
                case .text, .empty, .garbage: "its answer to 'conf' is invalid"
                }
            switch answer {
            case .notServing, .refused: member.isDown = true
            default: break
            }
            return member
        }
        // A standalone server reports the id 0, whatever its myid.
        member.id = configuration.members.isEmpty ? nil : configuration.serverID
        member.dataDirectory = configuration.dataDirectory.map(ServerConfiguration.setting)
        member.logDirectory = configuration.logDirectory.map(ServerConfiguration.setting)
        member.isVoter = configuration.members.first { $0.id == member.id }?.isVoter ?? true
        member.ensemble = configuration.members.map(\.id)
        return member
    }
}
