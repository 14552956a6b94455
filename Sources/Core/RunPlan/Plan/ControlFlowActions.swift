// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

package struct ChooseAction: Hashable, Sendable, Codable {
    package struct Branch: Hashable, Sendable, Codable {
        package var when: Expression
        package var next: Destination

        package init(when: Expression, next: Destination) {
            self.when = when
            self.next = next
        }

        /// The reason to record when a run takes this branch.
        package var reason: String {
            "'\(self.when.text)' holds"
        }

        private enum CodingKeys: String, CodingKey {
            case when = "when"
            case next = "next"
        }
    }

    /// A verb with one condition, which compiles to a choice with one branch.
    package enum Form: String, Hashable, Sendable, Codable {
        case condition = "if"
        /// A guard, which fails if its condition is false.
        case ensure = "ensure"
    }

    /// The reason to record when a run takes none of the branches.
    package static let otherwiseReason = "otherwise"

    /// `nil` for `choose`.
    package var form: Form?
    package var branches: [Branch]
    package var otherwise: Destination
    /// The destination for an unknown condition; without one, a `choose` escalates.
    package var ifUnknown: Destination?
    /// `true` if the ending after a false `ensure` undoes the earlier steps; otherwise `nil`.
    package var rollsBack: Bool?

    package init(branches: [Branch], otherwise: Destination, ifUnknown: Destination?) {
        self.branches = branches
        self.otherwise = otherwise
        self.ifUnknown = ifUnknown
    }

    private enum CodingKeys: String, CodingKey {
        case form = "form"
        case branches = "branches"
        case otherwise = "otherwise"
        case ifUnknown = "ifUnknown"
        case rollsBack = "rollsBack"
    }
}

package struct ForEachAction: Hashable, Sendable, Codable {
    package var name: String
    package var elements: Expression
    package var body: RegionID
    /// The number of concurrent iterations.
    package var serial: TargetCount
    package var pause: Milliseconds
    package var stopAfterFailures: Int
    /// An expression that replaces `serial` when the step starts.
    package var computedSerial: Expression?
    /// `true` if failed iterations do not halt the loop, and otherwise `nil`.
    package var keepsGoing: Bool?

    package init(
        name: String,
        elements: Expression,
        body: RegionID,
        serial: TargetCount,
        pause: Milliseconds,
        stopAfterFailures: Int
    ) {
        self.name = name
        self.elements = elements
        self.body = body
        self.serial = serial
        self.pause = pause
        self.stopAfterFailures = stopAfterFailures
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case elements = "elements"
        case body = "body"
        case serial = "serial"
        case pause = "pause"
        case stopAfterFailures = "stopAfterFailures"
        case computedSerial = "computedSerial"
        case keepsGoing = "keepsGoing"
    }
}
