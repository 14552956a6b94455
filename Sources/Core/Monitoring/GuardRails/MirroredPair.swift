// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
package import RunPlan
import RunVocabulary

/// The failover's coordinator, as one run sees it.
package enum CoordinatorState: Hashable, Sendable {
    /// The run has taken the lock of a move.
    case ownMove
    case otherMove(holder: String)
    /// No move is in progress; `active` is `nil` before the first one.
    case settled(active: String?)
    case unreadable
}

/// The two clusters of a failover, and the commands that decide which of them gets writes.
package struct MirroredPair: Sendable {
    /// A command's effect on the way that records take.
    struct Redirection: Hashable {
        enum Kind: String {
            case opens = "opens"
            case pointsClients = "points_clients"
            case startsMirror = "starts_mirror"
        }

        let kind: Kind
        /// The clusters that would get the records, by their names in the pair.
        let clusters: [String]
    }

    private static let fenceTable = "selfheal_fence_"
    private static let mirrorService = "mirror_maker"

    let primary: String
    let secondary: String
    private let inventory: Inventory

    /// `inventory` has the nodes of all clusters.
    package init(primary: String, secondary: String, in inventory: Inventory) {
        (self.primary, self.secondary, self.inventory) = (primary, secondary, inventory)
    }

    private func nodes(_ role: String, of cluster: String) -> [Node] {
        let scope = self.inventory.scope(ofCluster: cluster, role: role)
        return self.inventory.nodes.filter { $0.roles.contains(role) && scope.contains($0) }
    }

    private func brokers(of cluster: String) -> [Node] {
        self.nodes(RoleTraits.kafkaBroker.name, of: cluster)
    }

    /// Returns the member of the pair that a cluster's or a datacenter's name stands for.
    func member(named name: String) -> String? {
        let brokers = self.brokers(of: name).map(\.name)
        return self.member { $0 == name || !brokers.isEmpty && self.brokers(of: $0).map(\.name) == brokers }
    }

    private func member(where isMeant: (String) -> Bool) -> String? {
        [self.primary, self.secondary].first(where: isMeant)
    }

    /// Recognizes the commands of the built-in blocks, also in copies and in `selfheal exec`.
    func redirection(by act: Action) -> Redirection? {
        guard act.effectClass.isMutating else {
            return nil
        }
        let words = act.words
        if let cluster = self.openedCluster(words) {
            return Redirection(kind: .opens, clusters: [cluster])
        }
        if self.removesAllFences(words, on: act.target) {
            return Redirection(kind: .opens, clusters: [self.primary, self.secondary])
        }
        if let cluster = self.clusterForClients(words, on: act.target) {
            return Redirection(kind: .pointsClients, clusters: [cluster])
        }
        return self.member { self.startsMirror(act, words, into: $0) }.map {
            Redirection(kind: .startsMirror, clusters: [$0])
        }
    }

    /// Finds `unfence DATACENTER`, and the deletion of the firewall's table.
    private func openedCluster(_ words: [Substring]) -> String? {
        let operands = zip(words, words.dropFirst()).filter { $0.0.programName == "unfence" }.map(\.1)
        let tables =
            words.runsNft && !Set(words).isDisjoint(with: ["delete", "flush", "destroy"]) ? words : []
        let names =
            operands + tables.filter { $0.hasPrefix(Self.fenceTable) }.map { $0.dropFirst(Self.fenceTable.count) }
        return names.compactMap { self.member(named: String($0)) }.first
    }

    private func removesAllFences(_ words: [Substring], on target: NodeName?) -> Bool {
        let roles = target.flatMap { self.inventory[$0]?.roles } ?? []
        return words.runsNft && zip(words, words.dropFirst()).contains { $0 == "flush" && $1 == "ruleset" }
            && (roles.contains("fence") || roles.contains(RoleTraits.kafkaBroker.name))
    }

    /// Finds `switch consumers|producers DATACENTER`, and a broker's address in a client's `bootstrap.servers`.
    private func clusterForClients(_ words: [Substring], on target: NodeName?) -> String? {
        // The coordinator itself refuses `selfheal failover switch` without the lock.
        for index in words.indices.dropLast(2) where words.first != "selfheal" && words[index].programName == "switch" {
            if ["consumers", "producers"].contains(words[index + 1]) {
                return self.member(named: String(words[index + 2]))
            }
        }
        guard let roles = target.flatMap({ self.inventory[$0] })?.roles,
            roles.contains("kafka_consumer") || roles.contains("kafka_producer"),
            words.contains(where: { $0.hasSuffix("bootstrap.servers") })
        else {
            return nil
        }
        return self.member { cluster in
            self.brokers(of: cluster).contains { broker in
                let labelled = broker.labels["client_addresses"]?.split { ", ".contains($0) } ?? []
                return (broker.ports.values.map { "\(broker.host):\($0)" } + labelled).contains(where: words.contains)
            }
        }
    }

    private func startsMirror(_ act: Action, _ words: [Substring], into cluster: String) -> Bool {
        self.nodes("mirror", of: cluster).contains { node in
            guard let url = node.labels["connect_url"] else {
                let services = act.services(in: self.inventory).filter { $0.name == Self.mirrorService }
                let isNamed = words.contains { $0.hasPrefix(Self.mirrorService) }
                return act.target == node.name
                    && (services.contains { $0.verb == .start || $0.verb == .restart }
                        || isNamed && words.contains { $0 == "start" || $0 == "restart" })
            }
            let base = String(url.reversed().drop { $0 == "/" }.reversed())
            let connectors = (node.labels["connectors"] ?? "").split { ", ".contains($0) }
            return connectors.flatMap { [$0, $0.replacing(">", with: "%3E")] }.contains { connector in
                words.contains("\(base)/connectors/\(connector)/resume")
            }
        }
    }
}

extension Action {
    /// The words of its command, its variables and its input.
    fileprivate var words: [Substring] {
        var texts: [String] =
            switch self.command {
            case .arguments(let words): words
            case .script(let text, let environment): [text] + environment.map(\.value)
            case .request(let request): [request.url]
            }
        texts += self.setting.environment.map(\.value) + [self.setting.input?.value].compactMap { $0 }
        return texts.flatMap { $0.split { $0.isWhitespace || "\"',;=()&|`".contains($0) } }
    }
}

extension Substring {
    fileprivate var programName: Substring { self.split(separator: "/").last ?? self }
}

extension [Substring] {
    fileprivate var runsNft: Bool { self.contains { $0.programName == "nft" } }
}
