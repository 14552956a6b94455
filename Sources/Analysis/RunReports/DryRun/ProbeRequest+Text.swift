// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

extension ProbeRequest {
    /// The place and the question, as in `on web1: du -sk logs`.
    func text(in inventory: Inventory) -> String {
        var groups: [(question: Question, site: ToolSite?, targets: [NodeName])] = []
        for target in self.targets {
            let site = inventory[target].flatMap { self.tools?.site(on: $0, in: inventory) }
            if let index = groups.firstIndex(where: { $0.question == self.question(for: target) && $0.site == site }) {
                groups[index].targets.append(target)
            } else {
                groups.append((self.question(for: target), site, [target]))
            }
        }
        let parts = groups.map { question, site, targets in
            "on \(site.machine(for: targets.abbreviatedList)): \(question.text)"
                + (site.map { ", \($0.summary)" } ?? "")
        }
        return parts.isEmpty ? "on this machine: \(self.question.text)" : parts.joined(separator: "; ")
    }
}

extension ProbeRequest.Question {
    var text: String {
        switch self {
        case .ssh(let words): ShellWords.join(words.map { word in word.scriptSummary.map { "<\($0)>" } ?? word })
        case .http(let url, _, let path): "GET \(url ?? path)"
        case .tcp(let port): "tcp port \(port)"
        case .zookeeper: "zookeeper probe"
        case .kafka: "kafka probe"
        case .generic(let call): "\(call.descriptor.name) probe"
        }
    }
}

extension String {
    /// A text such as `script of 12 lines`, or `nil` if it is short enough to be shown whole.
    var scriptSummary: String? {
        let count = self.split(separator: "\n").count
        return count > 3 ? "script of \(count) lines" : nil
    }
}
