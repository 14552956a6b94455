// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A trigger's attempt to end the outages of its nodes and symptoms.
///
/// It has no deadline. It shares the incident of those outages, whichever was seen first, and `status` lists them as one.
/// It stands alone only if no monitor shows an outage, as for a lagging consumer or an alert about another system.
package struct Attempt: Hashable, Sendable {
    package enum Trigger: Hashable, Sendable {
        /// A condition, with the start of its latest firing.
        case condition(since: Instant)
        /// A condition that cannot be evaluated, or whose firing only a previous daemon has seen.
        case unknownCondition
        case signal(Signal)
    }

    /// The latest notification from the sender of an alert, webhook or schedule.
    package struct Signal: Hashable, Sendable, Codable {
        package internal(set) var name: String
        /// The labels of a webhook, with which its recovery is recognized.
        package internal(set) var labels: [String: String]
        package internal(set) var began: String
        package internal(set) var lastSeen: Instant
        /// The time after `lastSeen` at which the problem closes, if it does.
        package internal(set) var lifetime: Milliseconds?
        /// A digest that the deliveries of one webhook job share, or `nil` if it is no such delivery.
        package var job: String?

        package init(name: String, labels: [String: String], began: String, lastSeen: Instant, lifetime: Milliseconds?)
        {
            (self.name, self.labels, self.began) = (name, labels, began)
            (self.lastSeen, self.lifetime) = (lastSeen, lifetime)
        }

        var expiry: Instant? { self.lifetime.map { self.lastSeen + $0 } }

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case labels = "labels"
            case began = "began"
            case lastSeen = "last_seen"
            case lifetime = "lifetime"
            case job = "job"
        }
    }

    package internal(set) var trigger: Trigger
    /// The nodes that its parameters or the findings of a mass failure name, even before their monitors see them fail.
    let targets: [NodeName]
    /// The outages of the symptoms for which its condition has fired.
    let symptoms: [Problem.Key]

    package init(_ trigger: Trigger, targets: [NodeName] = [], symptoms: [Problem.Key] = []) {
        (self.trigger, self.targets, self.symptoms) = (trigger, targets, symptoms)
    }

    package internal(set) var signal: Signal? {
        get { if case .signal(let signal) = self.trigger { signal } else { nil } }
        set {
            if let newValue {
                self.trigger = .signal(newValue)
            }
        }
    }
}
