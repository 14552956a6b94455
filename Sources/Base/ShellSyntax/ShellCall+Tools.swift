// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Reads the arguments of the container tools and of `find`.
extension ShellCall {
    private static let engine = ShellPrefix(
        """
        H c l n a host context config log-level tlscacert tlscert tlskey url connection identity root runroot runtime
        storage-driver storage-opt cgroup-manager events-backend tmpdir namespace address snapshotter data-root
        """
    )
    private static let compose = ShellPrefix(
        "f p file project-name project-directory profile env-file ansi progress parallel"
    )
    private static let engineExec = ShellPrefix(
        "e u w env env-file user workdir detach-keys index preserve-fds",
        operands: 1
    )
    private static let kubectl = ShellPrefix(
        """
        n s v l o f k c namespace server vmodule selector output filename kustomize container context cluster user
        kubeconfig token username password as as-group as-uid request-timeout cache-dir certificate-authority
        client-certificate client-key tls-server-name profile profile-output log-flush-frequency kuberc grace-period
        timeout field-selector pod-running-timeout
        """
    )
    private static let lxc = ShellPrefix("project env mode user group cwd")

    /// The subcommand of a container tool and its operands, without options and their values; empty for other programs.
    ///
    /// `docker -H a container stop b` gives `stop b`, and `docker-compose -f a down` gives `compose down`.
    package var subcommand: [String] {
        if let (isCompose, words) = self.engineCommand {
            return (isCompose ? ["compose"] : []) + words.map(\.text).filter { !$0.hasPrefix("-") }
        }
        let isKubernetes = self.program == "kubectl" || self.program == "oc"
        return isKubernetes ? Self.kubectl.mixedOptions(in: self.words.dropFirst()).operands.map(\.text) : []
    }

    /// The words of Docker or a tool like it, from the verb on.
    private var engineCommand: (isCompose: Bool, words: ArraySlice<ShellWord>)? {
        switch self.program {
        case "docker-compose", "podman-compose": return (true, Self.compose.options(in: self.words.dropFirst()).rest)
        case "docker", "podman", "nerdctl":
            let (_, rest) = Self.engine.options(in: self.words.dropFirst())
            return switch rest.first?.text {
            case "compose": (true, Self.compose.options(in: rest.dropFirst()).rest)
            case "container": (false, rest.dropFirst())
            default: (false, rest)
            }
        default: return nil
        }
    }

    /// The command that it runs in a container or on another host, without a shell.
    var containedCommand: ArraySlice<ShellWord>? {
        if let (_, words) = self.engineCommand {
            return words.first?.text == "exec" ? Self.engineExec.command(in: words.dropFirst()) : nil
        }
        let arguments = self.words.dropFirst()
        switch self.program {
        case "kubectl", "oc", "lxc", "incus":
            let syntax = self.program == "kubectl" || self.program == "oc" ? Self.kubectl : Self.lxc
            let (_, operands) = syntax.mixedOptions(in: arguments)
            guard operands.first?.text == "exec" else {
                return nil
            }
            return arguments.firstIndex { $0.text == "--" }.map { arguments[($0 + 1)...] } ?? operands.dropFirst(2)
        // It is a prefix unless an option names a host or a container.
        case "systemd-run": return ShellPrefix.systemdRun.options(in: arguments).rest
        default: return nil
        }
    }

    /// The tests and actions of `find` whose value is any text.
    private static let findPatterns: Set<String> = [
        "-name", "-iname", "-path", "-ipath", "-wholename", "-lname", "-regex", "-iregex", "-printf",
    ]

    /// Whether `find` has the action `-delete`, and the commands of `-exec`, with `$_` for the file that it has found.
    package var findActions: (deletes: Bool, commands: [[ShellWord]]) {
        var (deletes, commands) = (false, [[ShellWord]]())
        var rest = self.program == "find" ? self.words.dropFirst() : []
        while let word = rest.popFirst()?.text {
            if ["-exec", "-execdir", "-ok", "-okdir"].contains(word) {
                var command: [ShellWord] = []
                while let next = rest.popFirst(), next.text != ";", next.text != "+" || command.last?.text != "$_" {
                    command.append(next.replacing("{}", with: "$_"))
                }
                commands.append(command)
            } else if Self.findPatterns.contains(word) {
                rest = rest.dropFirst()
            }
            deletes = deletes || word == "-delete"
        }
        return (deletes, commands)
    }
}
