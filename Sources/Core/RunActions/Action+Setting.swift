// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

extension Action {
    /// The execution context of a command: its user, directory, environment and input.
    package struct Setting: Hashable, Sendable {
        /// The user to switch to, or `nil` for the login user.
        package var become: Become?
        /// Variables in addition to a script's own.
        package var environment: [Variable]
        package var directory: String?
        /// The standard input.
        ///
        /// The variable's name is unused.
        package var input: Variable?
        /// Set if the command belongs to a `file` step.
        package var file: File?
        /// Set if the step has `uses`.
        package var toolSite: ToolSite?
        /// Set if the script runs as a file.
        package var scriptFile: ScriptFile<String>?

        package init(
            become: Become? = nil,
            environment: [Variable] = [],
            directory: String? = nil,
            input: Variable? = nil
        ) {
            self.become = become
            self.environment = environment
            self.directory = directory
            self.input = input
        }
    }

    /// Returns the target node with this action's `become` applied, or `nil` if the action runs locally.
    package func node(in inventory: Inventory) -> Node? {
        guard !self.isLocal, var node = self.target.flatMap({ inventory[$0] }) else {
            return nil
        }
        node.ssh?.become = self.setting.become
        return node
    }

    /// Whether it runs on the engine's machine, as Kafka's tools can although they have a target.
    package var isLocal: Bool {
        self.target == nil || self.setting.toolSite?.isLocal == true
    }

    /// The command as it is sent, with the shell functions of its step's `uses`.
    package var commandWithTools: Command {
        switch (self.setting.toolSite, self.command) {
        case (let site?, .arguments(let words)): return .arguments(site.command(words, timeout: self.timeout))
        case (let site?, .script(let text, let environment)):
            let variables = site.variables(timeout: self.timeout).map { Variable(name: $0.name, value: $0.value) }
            return .script(text: ToolSite.script(text), environment: environment + variables)
        case (nil, _), (_, .request): return self.command
        }
    }
}

extension ScriptFile<String> {
    /// The script's path and arguments, as they would be typed in a shell.
    package var commandLine: String {
        ShellWords.join([self.path] + self.arguments)
    }

    /// The command line, and each neighbour with the start of its checksum.
    package var details: [String] {
        ["as \(self.commandLine)"]
            + self.neighbours.map {
                "with \(ShellWords.quote($0.path)) (sha256 \(ContentDigest(of: $0.text.utf8).hexadecimal.prefix(12)))"
            }
    }
}
