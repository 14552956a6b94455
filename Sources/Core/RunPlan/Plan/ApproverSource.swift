// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// An entry of a gate's `from`, whose role or person a setting may name.
package struct ApproverSource: Hashable, Sendable, Codable {
    package private(set) var approver: Approver
    /// `nil` if the runbook has the name itself.
    package let setting: String?

    package init(_ approver: Approver, setting: String? = nil) {
        self.approver = approver
        self.setting = setting
    }

    fileprivate mutating func rename(to name: String) {
        switch self.approver {
        case .role: self.approver = .role(name)
        case .person: self.approver = .person(PersonName(name))
        }
    }

    private enum CodingKeys: String, CodingKey {
        case approver = "approver"
        case setting = "setting"
    }
}

extension Plan {
    /// The settings that name approvers, in this runbook and in those that it calls.
    var approverSettings: Set<String> {
        let sources = self.states.flatMap { $0.state.action.gate?.sources ?? [] }
        return Set(sources.compactMap(\.setting))
    }

    /// Gives the gates the approvers that these values of settings name.
    ///
    /// A gate whose settings keep their values is not changed, so that it keeps the replacements from `names`.
    mutating func settleApprovers(_ given: [String: String]) {
        for (id, state) in self.states {
            guard var gate = state.action.gate, var sources = gate.sources else {
                continue
            }
            for index in sources.indices {
                if let setting = sources[index].setting, let name = given[setting] {
                    sources[index].rename(to: name)
                }
            }
            guard sources != gate.sources else {
                continue
            }
            (gate.from, gate.sources) = (sources.map(\.approver), sources)
            self.regions[id.region.index].states[id.index].action =
                if case .approve = state.action { .approve(gate) } else { .confirm(gate) }
        }
    }
}
