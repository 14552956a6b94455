// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
package import WatchSettings

extension BlastRadiusLimits {
    /// Returns a node's configured failure domain.
    package static func domain(of node: Node) -> String? {
        let parts = [node.datacenter, node.rack].filter { !$0.isEmpty }
        return parts.isEmpty ? nil : parts.joined(separator: "/")
    }

    /// Returns the reason that a run must not change another target, or `nil`.
    package func refusal(of target: NodeName, after touched: Set<NodeName>, in inventory: Inventory) -> String? {
        if let most = self.perRun, touched.count >= most {
            return
                "this run has already changed \(touched.count.counted("target")), and the blast-radius limit "
                + "per run is \(most)"
        }
        guard let most = self.perDomain, let domain = inventory[target].flatMap(Self.domain) else {
            return nil
        }
        let alike = touched.count { inventory[$0].flatMap(Self.domain) == domain }
        return alike < most
            ? nil
            : "this run has already changed \(alike.counted("target")) in \(domain), and the blast-radius "
                + "limit per failure domain is \(most)"
    }

    /// Returns the reason that one run must not change all of these targets, or `nil`.
    func excess(of targets: [NodeName], in inventory: Inventory) -> String? {
        if let most = self.perRun, targets.count > most {
            return
                "this run would change \(targets.count.counted("target")), and the blast-radius limit per run is \(most)"
        }
        let counts = Dictionary(
            targets.compactMap { inventory[$0].flatMap(Self.domain) }.map { ($0, 1) },
            uniquingKeysWith: +
        )
        guard let most = self.perDomain,
            let (domain, count) = counts.filter({ $0.value > most }).min(by: { $0.key < $1.key })
        else {
            return nil
        }
        return
            "this run would change \(count.counted("target")) in \(domain), and the blast-radius limit per failure domain is \(most)"
    }
}

extension SharedBlastRadiusLimits {
    /// Returns the reason that another target must not be changed now, and its end.
    ///
    /// `touched` holds the time of each target's last change.
    func wait(
        for target: NodeName,
        after touched: [NodeName: Instant],
        in inventory: Inventory,
        at moment: Instant
    ) -> (reason: String, end: Instant)? {
        let recentOccurrences = touched.filter { moment.elapsed(since: $0.value) < self.window }
        guard recentOccurrences[target] == nil else {
            return nil
        }
        if let most = self.targets, recentOccurrences.count >= most {
            return self.wait(recentOccurrences, "", most, at: moment)
        }
        guard let most = self.perDomain, let domain = inventory[target].flatMap(BlastRadiusLimits.domain) else {
            return nil
        }
        let alike = recentOccurrences.filter { inventory[$0.key].flatMap(BlastRadiusLimits.domain) == domain }
        return alike.count < most ? nil : self.wait(alike, " in \(domain)", most, at: moment)
    }

    private func wait(
        _ touched: [NodeName: Instant],
        _ place: String,
        _ most: Int,
        at moment: Instant
    ) -> (String, Instant) {
        // Another target may be changed once only `most - 1` changes remain in the window.
        let frees = touched.values.sorted().dropLast(most - 1).last ?? moment
        let left = (frees + self.window).elapsed(since: moment).rounded
        let reason =
            "runs have changed \(touched.count.counted("target"))\(place) within \(self.window), and the "
            + "blast-radius limit is \(most); the next change is allowed in \(left)"
        return (reason, frees + self.window)
    }
}
