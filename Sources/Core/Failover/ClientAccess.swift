// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The users and ACLs with which clients read and write a cluster.
package struct ClientAccess: Hashable, Sendable {
    /// An ACL that allows something.
    package struct Rule: Hashable, Sendable {
        package enum Resource: String, Sendable {
            case topic, group
            case transactionalID = "transactional id"
        }

        package enum Operation: String, Sendable {
            case read = "Read"
            case write = "Write"
            case all = "All"
        }

        let principal: String
        let operation: Operation
        let resource: Resource
        let name: String
        let isPrefix: Bool

        package init(
            _ principal: String,
            may operation: Operation,
            _ resource: Resource,
            _ name: String,
            isPrefix: Bool = false
        ) {
            (self.principal, self.operation, self.resource) = (principal, operation, resource)
            (self.name, self.isPrefix) = (name, isPrefix)
        }

        fileprivate func covers(_ other: Rule) -> Bool {
            self.resource == other.resource && [other.operation, .all].contains(self.operation)
                && (self.isPrefix
                    ? other.name.hasPrefix(self.name) : self.name == "*" || self.name == other.name && !other.isPrefix)
        }
    }

    /// The most gaps that are kept.
    private static let gapLimit = 100

    /// `nil` without an authorizer, which allows everything.
    package var rules: [Rule]?
    /// The users with a SCRAM password, or `nil` if they are unknown.
    package var users: Set<String>?

    package init(rules: [Rule]? = nil, users: Set<String>? = nil) {
        (self.rules, self.users) = (rules, users)
    }

    /// Describes what the clients of this cluster would lack on the target; the hosts of ACLs are not compared.
    package func gaps(in target: ClientAccess, _ direction: Direction) -> [String] {
        let settings = direction.settings
        let users = (self.users ?? []).subtracting(target.users ?? self.users ?? []).filter {
            !settings.ignoredUsers.matches($0)
        }
        let granted = Dictionary(grouping: target.rules ?? [], by: \.principal)
        let rules = (target.rules == nil ? [] : self.rules ?? []).filter { rule in
            let isNeeded =
                switch rule.resource {
                case .topic: direction.isOwnTopic(rule.name)
                case .group: !settings.ignoredGroups.matches(rule.name)
                case .transactionalID: true
                }
            return isNeeded && !settings.ignoredUsers.matches(String(rule.principal.trimmingPrefix("User:")))
                && ![rule.principal, "User:*"].contains { granted[$0]?.contains { $0.covers(rule) } == true }
        }
        let texts = rules.map {
            "\($0.operation.rawValue) for \($0.principal) on the \($0.resource.rawValue) \($0.name)\($0.isPrefix ? "*" : "")"
        }
        return Array((users.map { "the user \($0)" }.sorted() + Set(texts).sorted()).prefix(Self.gapLimit))
    }
}
