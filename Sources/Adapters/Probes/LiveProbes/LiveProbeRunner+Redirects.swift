// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
import RunPlan
import RunVocabulary

/// Follows the redirects that an HTTP monitor without `healthy` gets.
///
/// A proxy often answers for a dead application with a redirect to a status page. So a redirect is followed only on the
/// same host, and only if this address has never answered with a success.
extension LiveProbeRunner {
    private static let redirectLimit = 10
    private static let shownLength = 200

    /// Returns the facts of the last answer, or those of a redirect that is not followed, with the reason.
    func getFollowingRedirects(
        _ url: String,
        of node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        let start = ContinuousClock.now
        var (current, facts) = (url, await self.get(url, in: inventory, timeout))
        if case .int(200...299)? = facts["status"] {
            self.learned.rememberDirectAnswer(from: url, of: node)
        }
        var count = 0
        while let next = Self.location(in: facts, from: current) {
            let left = timeout.duration - (ContinuousClock.now - start)
            let objection = self.objection(toRedirect: next, from: url, of: node)
            guard objection == nil, count != Self.redirectLimit, left > .zero else {
                facts["problem"] = .string(
                    "it redirects to \(Self.shown(next)), \(objection ?? "and the redirects do not end"), so its health is "
                        + "unknown; to accept that, monitor the final address, or write 'healthy: result.status < 400'"
                )
                break
            }
            (current, count) = (next, count + 1)
            facts = await self.get(next, in: inventory, Milliseconds(left))
        }
        return facts
    }

    private func objection(toRedirect next: String, from url: String, of node: Node) -> String? {
        guard let target = WebURL(next), target.hasHost(node.host) || WebURL(url)?.hasHost(target.host) == true else {
            return "which is on another host"
        }
        return self.learned.hasDirectAnswer(from: url, of: node) ? "although it used to answer directly" : nil
    }

    private static func location(in facts: [String: Fact], from url: String) -> String? {
        let name = "location: "
        guard case .int(300...399)? = facts["status"], case .strings(let headers)? = facts["headers"],
            let line = headers.first(where: { $0.hasPrefix(name) })
        else {
            return nil
        }
        return URL(string: String(line.dropFirst(name.count)), relativeTo: URL(string: url))?.absoluteString
    }

    /// Leaves out the credentials and the query, which may hold a token.
    private static func shown(_ url: String) -> String {
        var parts = URLComponents(string: url)
        parts?.user = nil
        parts?.password = nil
        parts?.query = nil
        return (parts?.string ?? "").prefix(Self.shownLength).printable
    }
}
