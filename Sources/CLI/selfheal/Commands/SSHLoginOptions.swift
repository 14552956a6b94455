// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import RunPlan
import SelfhealConfiguration
import SelfhealEngine

/// An SSH login, for a command that has no configuration yet.
struct SSHLoginOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("Log in to the servers as this user, and read their services and paths.", valueName: "user")
    )
    var sshUser: String?

    @Option(help: ArgumentHelp("That user's private key, without a passphrase.", valueName: "path"))
    var sshKey: String?

    @Option(help: ArgumentHelp("The SSH port, if it is not 22.", valueName: "port"))
    var sshPort: Int?

    @Option(help: ArgumentHelp("The pinned host keys. Defaults to 'known_hosts' in the project.", valueName: "path"))
    var knownHosts: String?

    @Flag(help: "Pin new host keys without asking. Use it only on a network that you trust.")
    var pinNewKeys = false

    @Option(help: ArgumentHelp("The variable that holds the user's password for sudo.", valueName: "name"))
    var sudoPasswordEnv: String?

    /// Returns the settings with absolute paths and without an address, or `nil` if no option was given.
    func access() throws(ValidationError) -> SSHAccess? {
        guard let user = self.sshUser, let key = self.sshKey else {
            let texts = [self.sshUser, self.sshKey, self.knownHosts, self.sudoPasswordEnv]
            guard texts.allSatisfy({ $0 == nil }), self.sshPort == nil, !self.pinNewKeys else {
                throw ValidationError("an SSH login needs both --ssh-user and --ssh-key")
            }
            return nil
        }
        guard Characters.isName(user) else {
            throw ValidationError("--ssh-user takes a user name, such as selfheal")
        }
        guard case let port = self.sshPort ?? 22, (1...65_535).contains(port) else {
            throw ValidationError("--ssh-port must be from 1 to 65535")
        }
        var access = SSHAccess(address: "", port: port, user: user, hostKeys: [], identityFile: key.absolutePath)
        access.knownHosts = self.knownHosts?.absolutePath
        access.requiresHostPrincipals = true
        if let name = self.sudoPasswordEnv {
            guard name.first?.isNumber == false, case .variable? = SecretSource(reference: "${\(name)}") else {
                throw ValidationError("--sudo-password-env takes the name of a variable, and not its value")
            }
            access.sudoPassword = .variable(name)
        }
        return access
    }
}
