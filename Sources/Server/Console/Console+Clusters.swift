// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The switch between clusters on the overview, the history and the catalogue.
extension Console {
    /// Returns the choices for a page, whose address ends with `?` or `&`; none if there is only one cluster.
    func clusterSwitch(_ visit: Visit, address: String) async -> Fields? {
        let names = await self.control.clusters(as: visit.principal)
        let chosen = visit[query: "cluster"]
        let choices = ([nil] + names).map { (name: String?) -> Fields in
            [
                "text": name ?? "All clusters", "isSelected": name == chosen,
                "address": "\(address)cluster=\(name?.percentEncoded ?? "")",
            ]
        }
        return names.count > 1 ? ["choices": choices] : nil
    }
}
