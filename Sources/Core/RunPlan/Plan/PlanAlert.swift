// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// A number of occurrences within a time window.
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

/// An inhibit rule: an alert or condition that cancels a fired trigger if it occurs soon enough.
package struct PlanInhibitor: Hashable, Sendable, Codable {
    package enum Sign: Hashable, Sendable, Codable {
        case condition(Expression)
        /// An alert that has the same values for the named labels as the alert that it inhibits.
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
    /// How long the trigger waits to be inhibited.
    package var within: Milliseconds

    package init(_ sign: Sign, within: Milliseconds) {
        self.sign = sign
        self.within = within
    }

    /// The rule in runbook syntax, such as `alert: KafkaBrokerUp`.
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

/// An alert, webhook or cron trigger.
package struct PlanAlert: Hashable, Sendable, Codable {
    package enum Kind: String, Hashable, Sendable, Codable {
        /// From Alertmanager, by the label `alertname`.
        case alert = "alert"
        /// Sent to `/webhooks/NAME`.
        case webhook = "webhook"
        /// A schedule.
        ///
        /// The name is the five-field cron expression, and the label `timezone` gives its zone.
        case cron = "cron"
    }

    /// The policy for occurrences that were missed while the daemon was not running.
    package enum CatchUp: String, Hashable, Sendable, Codable, CaseIterable {
        case skip = "skip"
        /// Run once, however many were missed.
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
    /// The labels and values that an alert must have.
    package var labels: [Pair]
    /// The mapping from labels to parameters.
    package var parameters: [Pair]
    /// The catch-up policy, for cron triggers only.
    package var catchUp: CatchUp?
    /// The required number of matching alerts, regardless of their other labels.
    package var times: PlanTimes?
    package var unless: PlanInhibitor?
    package var cooldown: Milliseconds?
    package var limit: Int?
    package var limitWindow: Milliseconds?
    /// The labels that are equal in a webhook, its repeats and its recovery.
    package var identifiedBy: [String]?
    /// The labels and values that mark a webhook as a recovery; pairs with the same name are alternatives.
    package var resolvedWhen: [Pair]?
    /// `true` if a webhook requests work and reports no fault; otherwise `nil`.
    package var job: Bool?

    package init(kind: Kind, name: String, labels: [Pair], parameters: [Pair]) {
        self.kind = kind
        self.name = name
        self.labels = labels
        self.parameters = parameters
    }

    /// Whether its runs follow the rules for jobs, and not those for repairs.
    package var isJob: Bool { self.kind == .cron || self.job == true }

    /// The time zone of a cron trigger.
    package var timezone: String {
        self.labels.first { $0.name == Self.timezoneLabel }?.value ?? "UTC"
    }

    /// The trigger in runbook syntax, such as `alert: KafkaBrokerDown`.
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
        case identifiedBy = "identifiedBy"
        case resolvedWhen = "resolvedWhen"
        case job = "job"
    }
}
