// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

package struct PlanParameter: Hashable, Sendable, Codable {
    package enum Kind: Hashable, Sendable, Codable {
        case string
        case int
        case bool
        case duration
        case choice(values: [String])
        /// A secret.
        ///
        /// A run stores only its reference, never its value.
        case secret
        /// A list of strings.
        case list
        /// A node of the inventory, which a run stores by its name.
        case node(role: String?)
        case nodes(role: String?)

        private enum CodingKeys: String, CodingKey {
            case string = "string"
            case int = "int"
            case bool = "bool"
            case duration = "duration"
            case choice = "choice"
            case secret = "secret"
            case list = "list"
            case node = "node"
            case nodes = "nodes"
        }

        private enum ChoiceCodingKeys: String, CodingKey { case values = "values" }
        private enum NodeCodingKeys: String, CodingKey { case role = "role" }
        private enum NodesCodingKeys: String, CodingKey { case role = "role" }
    }

    package var name: String
    package var kind: Kind
    /// Without one, the parameter must be given.
    package var defaultValue: Fact?
    package var description: String?
    /// `true` if the configuration has fixed it at ``defaultValue``, and otherwise `nil`.
    package var isFixed: Bool?
    /// The regular expression that a text, or each element of a list, must match as a whole.
    package var pattern: String?

    package init(name: String, kind: Kind, defaultValue: Fact?, description: String?) {
        self.name = name
        self.kind = kind
        self.defaultValue = defaultValue
        self.description = description
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case kind = "kind"
        case defaultValue = "defaultValue"
        case description = "description"
        case isFixed = "isFixed"
        case pattern = "pattern"
    }
}

/// A named list of the inventory nodes that match all given conditions.
package struct Selection: Hashable, Sendable, Codable {
    package var name: String
    package var role: String?
    package var datacenter: Template?
    /// The cluster to select from; `nil` for the run's own.
    package var cluster: Template?
    /// The literal node names.
    ///
    /// Names from parameters are in `computedNodes`.
    package var nodes: [NodeName]?
    package var computedNodes: [Template]?
    /// The labels that a node must have, or `nil` if there are none.
    package var labels: [NamedTemplate]?
    /// `true` if a node must have a monitor and one service of its own, and otherwise `nil`.
    package var hasService: Bool?

    package init(
        name: String,
        role: String? = nil,
        datacenter: Template? = nil,
        cluster: Template? = nil,
        nodes: [NodeName]? = nil,
        computedNodes: [Template]? = nil
    ) {
        self.name = name
        self.role = role
        self.datacenter = datacenter
        self.cluster = cluster
        self.nodes = nodes
        self.computedNodes = computedNodes
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case role = "role"
        case datacenter = "datacenter"
        case cluster = "cluster"
        case nodes = "nodes"
        case computedNodes = "computedNodes"
        case labels = "labels"
        case hasService = "hasService"
    }
}

package struct PlanLock: Hashable, Sendable, Codable {
    /// A run's part in the hand-over of a lock; with either value it may take a lock that another run has yielded.
    package enum Sharing: String, Hashable, Sendable, Codable, CaseIterable {
        /// The run yields the lock whenever it only waits, and takes it back before its next change.
        case yields = "yields"
        /// The run keeps the lock until it ends.
        case borrows = "borrows"
    }

    /// The name as written, which is not yet the lock's name if there is a ``template``.
    package var name: String
    package var wait: Milliseconds
    /// The template of a name that is computed from parameters and settings.
    package var template: Template?
    /// The main list of the called runbook whose values ``template`` reads, or `nil` for the run's own values.
    package var region: RegionID?
    /// `nil` if the run never overlaps with another that takes the lock.
    package var sharing: Sharing?

    package init(name: String, wait: Milliseconds, sharing: Sharing? = nil) {
        self.name = name
        self.wait = wait
        self.sharing = sharing
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case wait = "wait"
        case template = "template"
        case region = "region"
        case sharing = "sharing"
    }
}

package enum Autonomy: String, Hashable, Sendable, Codable, CaseIterable {
    case observe = "observe"
    case approve = "approve"
    case automatic = "automatic"
}
