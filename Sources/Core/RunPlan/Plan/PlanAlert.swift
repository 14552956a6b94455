// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// So often within a time.
package struct PlanTimes: Hashable, Sendable, Codable {
    package var count: Int
    package var window: Milliseconds

    package init(count: Int, window: Milliseconds) {
        self.count = count
        self.window = window
    }

    private enum CodingKeys: String, CodingKey {
        case count = "count"
        case window = "window"
    }
}

/// What calls a trigger off that has come, if it comes soon enough.
package struct PlanInhibitor: Hashable, Sendable, Codable {
    package enum Sign: Hashable, Sendable, Codable {
        case condition(Expression)
        /// With the same value of the named labels as the alert that it calls off.
        indirect case alert(PlanAlert, same: [String])

        private enum CodingKeys: String, CodingKey {
            case condition = "condition"
            case alert = "alert"
        }

        private enum ConditionCodingKeys: String, CodingKey { case _0 = "_0" }

        private enum AlertCodingKeys: String, CodingKey {
            case _0 = "_0"
            case same = "same"
        }
    }

    package var sign: Sign
    /// How long the runbook waits for it.
    package var within: Milliseconds

    package init(_ sign: Sign, within: Milliseconds) {
        self.sign = sign
        self.within = within
    }

    /// As one would write it: `alert: KafkaBrokerUp`.
    package var text: String {
        switch self.sign {
        case .condition(let condition): condition.text
        case .alert(let alert, _): alert.text
        }
    }

    private enum CodingKeys: String, CodingKey {
        case sign = "sign"
        case within = "within"
    }
}

/// An alert or a webhook that starts the runbook when it is sent to us, or a time.
package struct PlanAlert: Hashable, Sendable, Codable {
    package enum Kind: String, Hashable, Sendable, Codable {
        /// From Alertmanager, by the label `alertname`.
        case alert = "alert"
        /// Sent to `/webhooks/NAME`.
        case webhook = "webhook"
        /// By the clock: the name is the time in the five fields of cron, and the label `timezone` says whose clock.
        case cron = "cron"
    }

    /// What becomes of a time that came while nobody watched.
    package enum CatchUp: String, Hashable, Sendable, Codable, CaseIterable {
        case skip = "skip"
        /// However many there were.
        case once = "once"
    }

    package static let timezoneLabel = "timezone"

    package struct Pair: Hashable, Sendable, Codable {
        package var name: String
        package var value: String

        package init(name: String, value: String) {
            self.name = name
            self.value = value
        }

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case value = "value"
        }
    }

    package var kind: Kind
    package var name: String
    /// Labels that it must have, each with its value.
    package var labels: [Pair]
    /// Which parameter takes the value of which label.
    package var parameters: [Pair]
    /// Of a time alone.
    package var catchUp: CatchUp?
    /// How often one that fits must have come, whatever else its labels say.
    package var times: PlanTimes?
    package var unless: PlanInhibitor?
    package var cooldown: Milliseconds?
    package var limit: Int?
    package var limitWindow: Milliseconds?

    package init(kind: Kind, name: String, labels: [Pair], parameters: [Pair]) {
        self.kind = kind
        self.name = name
        self.labels = labels
        self.parameters = parameters
    }

    /// Whose clock says when it is time.
    package var timezone: String {
        self.labels.first { $0.name == Self.timezoneLabel }?.value ?? "UTC"
    }

    /// As one would write it: `alert: KafkaBrokerDown`.
    package var text: String {
        "\(self.kind.rawValue): \(self.name)"
    }

    private enum CodingKeys: String, CodingKey {
        case kind = "kind"
        case name = "name"
        case labels = "labels"
        case parameters = "parameters"
        case catchUp = "catchUp"
        case times = "times"
        case unless = "unless"
        case cooldown = "cooldown"
        case limit = "limit"
        case limitWindow = "limitWindow"
    }
}
