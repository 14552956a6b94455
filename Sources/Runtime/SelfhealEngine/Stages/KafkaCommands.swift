// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SecretSources

/// The interface between the engine and a `selfheal kafka` command that it runs.
package enum KafkaCommandHandover {
    /// The flag that makes the command read an inventory from its standard input, in place of the configuration.
    package static let flag = "inventory-from-stdin"
}

/// Runs a local `selfheal kafka …` command with the engine's own program, the run's inventory and the Kafka password.
///
/// The command cannot load the configuration: the file may have changed since the run started, and local commands do
/// not inherit the variables that it refers to.
struct KafkaCommands: ActionStage {
    let inventory: Inventory

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        var call = call
        do {
            call.act = try self.complete(call.act)
        } catch  where call.isInquiry {
            // The receipt is found without the password.
        } catch let problem as SecretReading.Problem {
            return CommandReport(.notSent(reason: "the Kafka password is unavailable: \(problem.message)"))
        } catch {
            return CommandReport(.notSent(reason: "the inventory cannot be passed to the command: \(error)"))
        }
        return await next(call)
    }

    private func complete(_ act: Action) throws -> Action {
        guard case .arguments(let words) = act.command, words.count > 2 else {
            return act
        }
        var inventory = self.inventory
        inventory.nodes = inventory.nodes.filter { $0.has(.kafkaBroker) }.map { broker in
            var broker = broker
            (broker.ssh, broker.services, broker.monitor, broker.monitors) = (nil, [], nil, nil)
            return broker
        }
        var act = act
        act.command = .arguments(
            [Self.program, words[1], words[2], "--\(KafkaCommandHandover.flag)"] + words.dropFirst(3)
        )
        let broker = words.compactMap { inventory[NodeName($0)] }.first
        let password = (broker.map(inventory.cluster) ?? inventory).kafka?.login?.password
        if case .variable(let name) = password, let value = getenv(name) {
            act.setting.environment.append(Action.Variable(name: name, value: String(cString: value)))
            act.holdsSecrets = true
        } else if let password, case .external = password {
            // The command has no login for Vault, and no cache.
            let value = try SecretReading.read(password).reveal()
            act.setting.environment.append(Action.Variable(name: Self.passwordVariable, value: value))
            act.holdsSecrets = true
            inventory = Self.handingOver(password, in: inventory)
        }
        act.setting.input = Action.Variable(name: "", value: try JSONEncoding.encode(inventory).text)
        return act
    }

    private static let passwordVariable = "KAFKA_SASL_PASSWORD"

    /// Returns the inventory with ``passwordVariable`` in the place of a password.
    private static func handingOver(_ password: SecretSource, in inventory: Inventory) -> Inventory {
        var changed = inventory
        if inventory.kafka?.login?.password == password {
            changed.kafka?.login?.password = .variable(self.passwordVariable)
        }
        changed.members = inventory.members?.map { self.handingOver(password, in: $0) }
        return changed
    }

    /// The path of this program, which after an upgrade holds the new version.
    private static var program: String {
        var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = readlink("/proc/self/exe", &buffer, buffer.count - 1)
        guard count > 0 else {
            return "selfheal"
        }
        let path = String(decoding: buffer.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let replaced = " (deleted)"
        return path.hasSuffix(replaced) ? String(path.dropLast(replaced.count)) : path
    }
}
