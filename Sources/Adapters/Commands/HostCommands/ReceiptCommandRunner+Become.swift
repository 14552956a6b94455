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

    /// Returns what is sent, with the host's search path in the place of an entry `$PATH` of the variable `PATH`.
    static func parts(
        of act: Action
    ) throws(ReceiptError) -> (words: [ShellWord], environment: [ReceiptCommand.Variable], input: [UInt8]?) {
        var (words, environment, input) = try Self.literalParts(of: act)
        guard let index = environment.firstIndex(where: { $0.name == "PATH" }) else {
            return (words, environment, input)
        }
        let path = environment[index].value.bytes
        let entries = path.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        if let own = entries.first(where: { $0.elementsEqual("$PATH".utf8) || $0.elementsEqual("${PATH}".utf8) }) {
            environment[index] = .init(name: "H_PATH_HEAD", value: ShellWord(bytes: Array(path[..<own.startIndex])))
            environment.append(.init(name: "H_PATH_TAIL", value: ShellWord(bytes: Array(path[own.endIndex...]))))
            let launcher: ShellWord =
                #"export PATH="$H_PATH_HEAD$PATH$H_PATH_TAIL"; unset H_PATH_HEAD H_PATH_TAIL; exec "$@""#
            words = ["sh", "-c", launcher, "selfheal-path"] + words
        }
        return (words, environment, input)
    }

    private static func literalParts(
        of act: Action
    ) throws(ReceiptError) -> (words: [ShellWord], environment: [ReceiptCommand.Variable], input: [UInt8]?) {
        let input = act.setting.input.map { Array($0.value.utf8) }
        var setting = act.setting.environment.map { ReceiptCommand.Variable(name: $0.name, value: ShellWord($0.value)) }
        // A user with a directory for receipts may have no home directory in which a script can keep files.
        if let receipts = act.setting.become?.receipts {
            setting.append(ReceiptCommand.Variable(name: "BECOME_STATE_DIR", value: ShellWord("\(receipts)/.state")))
        }
        switch act.command {
        case .arguments(let arguments):
            return (arguments.map { ShellWord($0) }, setting, input)
        case .script(let text, let variables):
            let own = variables.map { ReceiptCommand.Variable(name: $0.name, value: ShellWord($0.value)) }
            guard let file = act.setting.scriptFile else {
                return (ReceiptCommand.script(text), own + setting, input)
            }
            let neighbours = file.neighbours.map {
                ScriptLauncher.File(path: $0.path, text: $0.text, isExecutable: $0.isScript)
            }
            let program = try ScriptLauncher(path: file.path, text: text, neighbours: neighbours)
                .program(arguments: file.arguments.map { ShellWord($0) }, input: input, nonce: Nonce.fresh())
            return (ScriptLauncher.words, own + setting, program)
        case .request: preconditionFailure("the driver hands requests to a request runner")
        }
    }
}
