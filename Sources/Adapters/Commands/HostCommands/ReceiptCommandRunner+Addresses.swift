// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import Synchronization

/// Sends a command to the machine that its host's name stands for now, and reads its receipt on that same machine.
extension ReceiptCommandRunner {
    /// Returns the place to send a command to.
    func currentPlace(of node: Node?, for act: Action) async throws(PlaceError) -> Place {
        let place = try self.place(of: node)
        guard let host = place.host else {
            return place
        }
        do {
            let located = try await self.client.locate(host, forChange: act.effectClass.isMutating)
            self.state.withLock { $0.flights[act.effect]?.host = located }
            return place.reaching(located)
        } catch {
            throw PlaceError(message: error.message)
        }
    }

    /// Persists the addresses before the command is sent, so that a restarted engine finds its receipt.
    func rememberAddresses(of place: Place, for act: Action) async throws {
        if let addresses = place.host?.dialedAddresses {
            try await self.memory.remember(addresses.joined(separator: " "), at: Self.addressKey(act))
        }
    }

    /// Asks about a command at the addresses that it was sent to.
    ///
    /// A machine can get another address, as after a reboot, so the name's new addresses are tried if the old ones are
    /// unreachable. Only an existing receipt counts there, because a copy of the machine would report "never ran".
    func askWhereSent(_ act: Action, at place: Place, _ ask: (Place) async -> Spoken) async throws -> Spoken {
        guard var host = place.host else {
            return await ask(place)
        }
        if let located = self.state.withLock({ $0.flights[act.effect]?.host }) {
            host = located
        } else {
            let stored = try await self.memory.incarnation(at: Self.addressKey(act))
            host.dialedAddresses = stored?.split(separator: " ").map(String.init)
        }
        let answer = await ask(place.reaching(host))
        guard case .notSent = answer, let addresses = host.dialedAddresses,
            let moved = try? await self.client.locate(host, forChange: false), moved.dialedAddresses != addresses,
            case .report(let report) = await ask(place.reaching(moved))
        else {
            return answer
        }
        switch report.answer {
        case .done, .running, .doubt(.restarted): return .report(report)
        default: return answer
        }
    }

    /// Part of stored setting keys, so it must keep its wording; the digest keeps a key short enough to be pruned with its run.
    private static func addressKey(_ act: Action) -> String {
        "(addresses \(ContentDigest(of: Array(act.effect.text.utf8)).hexadecimal.prefix(32)))"
    }
}

extension ReceiptCommandRunner.Place {
    /// `nil` for the engine's machine.
    fileprivate var host: SSHHost? { (self.transport as? SSHTransport)?.host }

    fileprivate func reaching(_ host: SSHHost) -> Self {
        guard var transport = self.transport as? SSHTransport else {
            return self
        }
        transport.host = host
        return Self(name: self.name, transport: transport, store: self.store)
    }
}
