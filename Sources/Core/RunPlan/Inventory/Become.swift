// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

/// The user that commands switch to after login.
package struct Become: Hashable, Sendable, Codable {
    package var user: String
    package var method: BecomeMethod
    /// An absolute path for that user's receipts, if its home directory is not suitable.
    package var receipts: String?

    package init(user: String, method: BecomeMethod = .sudo, receipts: String? = nil) {
        self.user = user
        self.method = method
        self.receipts = receipts
    }

    private enum CodingKeys: String, CodingKey {
        case user = "user"
        case method = "method"
        case receipts = "receipts"
    }
}

package enum BecomeMethod: String, Hashable, Sendable, Codable, CaseIterable {
    case sudo = "sudo"
}

/// A step's choice of user.
///
/// Without one, the node's default applies.
package enum BecomeChoice: Hashable, Sendable, Codable {
    case user(Become)
    /// The user that logs in.
    case none

    private enum CodingKeys: String, CodingKey {
        case user = "user"
        case none = "none"
    }

    private enum UserCodingKeys: String, CodingKey { case _0 = "_0" }
}

extension ProbeSpecification {
    /// The probe's own choice of user; `nil` if the node's default applies.
    package var become: BecomeChoice? {
        if case .ssh(_, let become) = self { become } else { nil }
    }
}

extension Node {
    /// Returns the node with its default `become` overridden by `choice`.
    package func becoming(_ choice: BecomeChoice?) -> Node {
        var node = self
        switch choice {
        case nil: break
        case .some(.none): node.ssh?.become = nil
        case .some(.user(let become)): node.ssh?.become = become
        }
        return node
    }
}

/// The location of a secret.
///
/// An inventory never contains the value.
package enum SecretSource: Hashable, Sendable, Codable {
    case variable(String)
    case file(String)
    case external(ExternalKey)

    private enum CodingKeys: String, CodingKey {
        case variable = "variable"
        case file = "file"
        case external = "external"
    }

    private enum VariableCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum FileCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum ExternalCodingKeys: String, CodingKey { case _0 = "_0" }
}

/// An ssh-agent and the one key of it that is used.
package struct AgentAccess: Hashable, Sendable, Codable {
    /// The agent's socket, or `nil` to read `SSH_AUTH_SOCK` when the agent is needed.
    package var socket: String?
    package var publicKey: String

    package init(socket: String?, publicKey: String) {
        self.socket = socket
        self.publicKey = publicKey
    }

    private enum CodingKeys: String, CodingKey {
        case socket = "socket"
        case publicKey = "publicKey"
    }
}
