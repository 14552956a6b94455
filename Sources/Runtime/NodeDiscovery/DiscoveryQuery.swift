// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import KubernetesAPI
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML
import SecretSources
import SelfhealConfiguration
import SystemIO

/// Asks one source for its nodes.
struct DiscoveryQuery {
    struct Failure: Error {
        let message: String
    }

    private static let nodeLimit = 20_000
    private static let bodyLimit = 16 << 20
    private static let localConsul = "http://127.0.0.1:8500"

    let discovery: Discovery
    let transfer: CurlTransfer

    struct Answer {
        var nodes: [DiscoveredNode]
        /// The names of the pods among them that are being deleted.
        var terminating: Set<String> = []
    }

    /// Returns at least one node, because an empty answer is more often a mistake than the truth.
    func answer(of source: DiscoverySource) async throws(Failure) -> Answer {
        for case .external(let key)? in [self.discovery.kubernetes.token, self.discovery.consul?.token] {
            await SecretReading.external?.fetch(key, retrying: false)
        }
        var answer =
            switch source.kind {
            case .kubernetes(let namespace, let selector, let usesIP): try await self.pods(namespace, selector, usesIP)
            case .consul(let service, let tag): Answer(nodes: try await self.instances(of: service, tag: tag))
            case .file(let path): Answer(nodes: try Self.targets(in: path))
            }
        let nodes = answer.nodes
        guard (1...Self.nodeLimit).contains(nodes.count) else {
            throw Failure(message: nodes.isEmpty ? "there are none" : "there are more than \(Self.nodeLimit)")
        }
        if let bad = nodes.first(where: {
            !Characters.isName($0.name) || !$0.host.isEmpty && !Characters.isHost($0.host)
        }) {
            throw Failure(message: "'\(bad.name.prefix(80).printableLines)' has an invalid name or address")
        }
        let byName = Dictionary(grouping: nodes, by: \.name)
        answer.nodes = nodes.map { node in
            var node = node
            // Several instances on one host differ by their ports.
            if let port = node.port, byName[node.name]?.count != 1 {
                node.name += "-\(port)"
            }
            return node
        }
        return answer
    }

    private var client: KubernetesClient {
        KubernetesClient(self.discovery.kubernetes, transfer: self.transfer, secrets: self.discovery.secrets)
    }

    /// Returns the names of the pods that their StatefulSet or StrimziPodSet no longer has.
    ///
    /// A pod whose set cannot be read is not among them.
    func scaledDown(among nodes: [DiscoveredNode]) async -> Set<String> {
        var sets: [PodSet: [(name: String, pod: PodName)]] = [:]
        for node in nodes {
            if let pod = node.pod, let set = PodSet(of: pod) {
                sets[set, default: []].append((node.name, pod))
            }
        }
        var names: Set<String> = []
        for (set, members) in sets {
            for path in set.paths {
                if let object = try? await self.client.object(at: path) {
                    names.formUnion(members.filter { PodSet.wants($0.pod, in: object) == false }.map(\.name))
                    break
                }
            }
        }
        return names
    }

    private func pods(_ namespace: String, _ selector: String, _ usesIP: Bool) async throws(Failure) -> Answer {
        let pods: [JSON]
        do {
            pods = try await self.client.list("/api/v1/namespaces/\(namespace)/pods", selector: selector).items
        } catch {
            throw Failure(message: error.message)
        }
        let nodes = pods.compactMap { pod -> DiscoveredNode? in
            guard let name = pod["metadata"]?["name"]?.stringValue, pod["status"]?["phase"] != "Succeeded" else {
                return nil
            }
            var host = pod["status"]?["podIP"]?.stringValue ?? ""
            if !usesIP, let hostname = pod["spec"]?["hostname"]?.stringValue,
                let service = pod["spec"]?["subdomain"]?.stringValue
            {
                host = "\(hostname).\(service).\(namespace).svc"
            }
            let labels = Self.labels(pod["metadata"]?["labels"])
            return DiscoveredNode(
                name: name,
                host: host,
                pod: PodName(namespace: namespace, name: name),
                labels: labels
            )
        }
        let terminating = pods.compactMap { $0["metadata"] }.filter { $0["deletionTimestamp"]?.stringValue != nil }
        return Answer(nodes: nodes, terminating: Set(terminating.compactMap { $0["name"]?.stringValue }))
    }

    /// Reads the catalog and not the health endpoint, because the unhealthy instances are those to heal.
    private func instances(of service: String, tag: String?) async throws(Failure) -> [DiscoveredNode] {
        let consul = self.discovery.consul
        let query = [("tag", tag), ("dc", consul?.datacenter)].compactMap { key, value in
            value.map { "\(key)=\(WebURL.escaped($0))" }
        }
        let url =
            "\(consul?.url ?? Self.localConsul)/v1/catalog/service/\(WebURL.escaped(service))?\(query.joined(separator: "&"))"
        var request = HTTPRequest(url: url, responseLimit: Self.bodyLimit, tls: consul?.tls ?? TLSOptions())
        let response: HTTPResponse
        do {
            if let token = consul?.token {
                request.headers = [
                    HTTPHeader("X-Consul-Token", try SecretReading.read(token, evenIfExposed: true).reveal())
                ]
            }
            response = try await self.transfer.perform(request)
        } catch {
            throw Failure(message: (error as? SecretReading.Problem)?.message ?? "\(error)")
        }
        guard response.status == 200, let entries = (try? JSON(parsing: response.body))?.arrayValue else {
            throw Failure(message: "Consul answered \(response.status) without a list of instances")
        }
        return entries.map { entry in
            let address = ["ServiceAddress", "Address"].compactMap { entry[$0]?.stringValue }.first { !$0.isEmpty }
            return DiscoveredNode(
                name: entry["Node"]?.stringValue ?? "",
                host: address ?? "",
                port: entry["ServicePort"]?.intValue.flatMap { $0 > 0 ? Int($0) : nil },
                labels: Self.labels(entry["NodeMeta"]).merging(Self.labels(entry["ServiceMeta"])) { _, own in own }
            )
        }
    }

    private static func targets(in path: String) throws(Failure) -> [DiscoveredNode] {
        let document: YAMLDocument
        do {
            document = YAMLDocument.parse(path: path, bytes: try WholeFile.read(path, limit: self.bodyLimit))
        } catch {
            throw Failure(message: error.message)
        }
        if let error = document.diagnostics.first(where: { $0.severity == .error }) {
            throw Failure(message: (error.span.isWholeFile ? "" : "line \(error.span.start.line): ") + error.message)
        }
        guard let groups = document.root?.sequence, groups.allSatisfy({ $0["targets"]?.sequence != nil }) else {
            throw Failure(message: "it must be a list of mappings, each with a list 'targets'")
        }
        return groups.flatMap { group in
            let pairs = (group["labels"]?.mapping ?? []).map { ($0.key.text, $0.value.scalar?.text ?? "") }
            let labels = Dictionary(pairs) { _, last in last }
            return (group["targets"]?.sequence ?? []).map { target in
                let text = target.scalar?.text ?? ""
                let address = HostAndPort(text)
                let host = address?.host ?? text
                // A name cannot have the colons of an IPv6 address.
                let name = host.split(separator: ":").joined(separator: "-")
                return DiscoveredNode(name: name, host: host, port: address.map { Int($0.port) }, labels: labels)
            }
        }
    }

    private static func labels(_ json: JSON?) -> [String: String] {
        Dictionary((json?.members ?? []).map { ($0.name, $0.value.stringValue ?? "") }) { _, last in last }
    }
}
