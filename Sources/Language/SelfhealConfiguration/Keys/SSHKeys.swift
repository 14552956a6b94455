// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary

/// The keys of `ssh`, at the top level and in a node.
extension KeyTable {
    static let ssh = KeyTable(
        "ssh",
        including: [.sshLogin],
        [
            Key("roles", .map(.table(.roleSSH)), "Settings for the nodes of a role."),
            Key(
                "jump_hosts",
                .map(.table(.nodeSSH), keys: .identifier),
                "Hosts that are used only to reach other hosts. Each needs an 'address'."
            ),
        ]
    )

    static let nodeSSH = KeyTable(
        "node_ssh",
        including: [.sshLogin],
        [
            Key("address", .text, "The address for SSH, if it is not the node's 'host'."),
            Key(
                "host_key",
                .texts,
                aliases: ["host_keys"],
                "The host's public keys, as in /etc/ssh/ssh_host_ed25519_key.pub. Commands run only on hosts with a pinned key."
            ),
        ]
    )

    private static let sshLogin = KeyTable(
        "ssh_login",
        [
            Key("user", .account, "The user that logs in."),
            Key("port", .port, default: 22, "The SSH port."),
            Key("identity_file", .path, "The private key."),
            Key(
                "passphrase",
                .string(matching: #"^\$\{.+\}$"#, label: "text"),
                "The passphrase of the private key. It must be ${NAME}, ${file:PATH} or ${vault:PATH#KEY}."
            ),
            Key(
                "vault",
                .either(.table(.vaultSigner), ValueType(.bool, ["const": false], label: "`false`")),
                "Logs in with a short-lived certificate that Vault signs for 'identity_file'."
            ),
            Key("agent", .either(.bool, .path), "Signs with an ssh-agent: true for SSH_AUTH_SOCK, or a socket."),
            Key("public_key", .text, "The agent's key to use, as in its .pub file."),
            Key(
                "known_hosts",
                .path,
                "A known_hosts file with further pinned keys. Only 'inventory scan-keys' adds to it."
            ),
            Key(
                "require_host_principals",
                .bool,
                default: false,
                "Whether to refuse a host certificate without principals, which would be valid for every host."
            ),
            Key("jump", .texts, "The nodes or jump hosts to connect through, in order, or 'none'."),
            .become,
        ]
    )

    static let roleSSH = KeyTable("role_ssh", [.become])

    static let sshBecome = KeyTable(
        "ssh_become",
        [
            Key("user", .account, "The user that runs commands. It can be left out if 'password' is the only key."),
            Key(
                "password",
                .string(matching: #"^\$\{.+\}$"#, label: "text"),
                "The password that sudo asks for, also in steps. It must be ${NAME}, ${file:PATH} or ${vault:PATH#KEY}."
            ),
            Key("method", .word(of: BecomeMethod.self), default: BecomeMethod.sudo, "The way to switch user."),
            Key("receipts", .text, "An absolute path for that user's receipts, in place of its home directory."),
        ]
    )
}

extension Key {
    fileprivate static let become = Key(
        "become",
        .either(.account, .table(.sshBecome)),
        "The user that runs commands, scripts and SSH probes, through sudo."
    )
}

extension BecomeMethod: SettingValue {}
