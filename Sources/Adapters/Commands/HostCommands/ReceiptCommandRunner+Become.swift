// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import RunActions
import RunPlan
import RunVocabulary

/// Applies a command's user, directory and environment.
extension ReceiptCommandRunner {
    /// Returns a place's key.
    ///
    /// Each user of a host has separate receipts.
    static func placeName(of node: Node) -> String {
        guard let become = node.ssh?.become else {
            return node.name.text
        }
        return "\(node.name.text) as \(become.user)"
    }

    static func store(of node: Node, family: String?) throws(ReceiptError) -> ReceiptStore {
        let become = node.ssh?.become
        return try ReceiptStore(
            directory: (become?.receipts ?? ReceiptStore.defaultDirectory) + (family.map { "/\($0)" } ?? ""),
            become: become.map { Sudo.words(for: $0, withPassword: node.sudoPassword != nil) } ?? []
        )
    }

    static func parts(of act: Action) -> (words: [ShellWord], environment: [ReceiptCommand.Variable]) {
        var setting = act.setting.environment.map { ReceiptCommand.Variable(name: $0.name, value: ShellWord($0.value)) }
        // A user with a directory for receipts may have no home directory in which a script can keep files.
        if let receipts = act.setting.become?.receipts {
            setting.append(ReceiptCommand.Variable(name: "BECOME_STATE_DIR", value: ShellWord("\(receipts)/.state")))
        }
        switch act.command {
        case .arguments(let arguments):
            return (arguments.map { ShellWord($0) }, setting)
        case .script(let text, let variables):
            let own = variables.map { ReceiptCommand.Variable(name: $0.name, value: ShellWord($0.value)) }
            return (ReceiptCommand.script(text), own + setting)
        case .request: preconditionFailure("the driver hands requests to a request runner")
        }
    }
}
