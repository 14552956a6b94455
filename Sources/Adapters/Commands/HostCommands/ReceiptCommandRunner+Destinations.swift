// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import Synchronization

/// The hosts on which commands run and receipts are kept.
extension ReceiptCommandRunner {
    struct Place: Sendable {
        let name: String
        var transport: any ShellTransport
        let store: ReceiptStore
        /// The launcher that needs no shell, for the local machine only.
        var receipts: LocalReceipts?
    }

    struct PlaceError: Error {
        let message: String
        /// The host's refusal, if that is the cause.
        var refusal: ReceiptRefusal?
    }

    func receiptID(of act: Action) throws(ReceiptError) -> ReceiptID {
        try ReceiptID(Fencing.isEnabled ? act.effect.text : "\(act.effect.text).t\(self.term.number)")
    }

    func place(of node: Node?) throws(PlaceError) -> Place {
        guard let node, node.ssh?.needsNoSecret ?? false else {
            return try self.makePlace(of: node)
        }
        if let known = self.state.withLock({ $0.placesOfNodes[node.name] }), known.node == node {
            return known.place
        }
        let place = try self.makePlace(of: node)
        self.state.withLock { $0.placesOfNodes[node.name] = (node, place) }
        return place
    }

    private func makePlace(of node: Node?) throws(PlaceError) -> Place {
        guard let node else {
            return try Place(onThisMachine: self.localDirectory, self.term, self.supervisor)
        }
        return try Place(of: node, family: self.family, through: self.client)
    }
}

extension ReceiptCommandRunner.Place {
    /// Creates the place for the engine's own machine, with its receipts in `folder`.
    init(
        onThisMachine directory: String,
        _ term: Term,
        _ supervisor: LocalSupervisor
    ) throws(ReceiptCommandRunner.PlaceError) {
        do throws(ReceiptError) {
            let store = try ReceiptStore(directory: directory)
            self.init(
                name: Self.thisMachine,
                transport: LocalTransport(environment: supervisor.environment),
                store: store
            )
            self.receipts = LocalReceipts(
                store: LocalReceiptStore(directory: directory, term: Int64(clamping: term.number)),
                supervisor: supervisor
            )
        } catch {
            throw ReceiptCommandRunner.PlaceError(message: "\(error)")
        }
    }

    /// Part of stored setting keys, so it must keep its wording.
    static let thisMachine = "the engine's machine"

    /// `family` is `nil` for probes, which keep no receipts.
    init(of node: Node, family: String?, through client: SSHClient) throws(ReceiptCommandRunner.PlaceError) {
        let host: SSHHost
        do throws(SSHHosts.Problem) {
            host = try SSHHosts().host(of: node)
        } catch {
            throw ReceiptCommandRunner.PlaceError(message: error.message)
        }
        do throws(ReceiptError) {
            self.init(
                name: ReceiptCommandRunner.placeName(of: node),
                transport: SSHTransport(client: client, host: host, sudoPassword: node.sudoPassword),
                store: try ReceiptCommandRunner.store(of: node, family: family)
            )
        } catch {
            throw ReceiptCommandRunner.PlaceError(message: "\(error)")
        }
    }
}

extension SSHAccess {
    /// Whether the settings can be cached.
    ///
    /// Passphrases and an agent's socket are looked up for each command.
    var needsNoSecret: Bool {
        let all = [self] + (self.jumps ?? []).map(\.access)
        return all.allSatisfy { $0.passphrase == nil && $0.agent == nil }
    }
}
