// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunbookSource
import RunbookYAML

/// A part of the daemon that can be off while the rest goes on.
package enum DaemonPart: Hashable, Sendable {
    /// A directory under `watch` that cannot be listed.
    case runbooks
    case listener
    case backup
    /// A setting that would expose credentials or data, with a sentence about what the reader has turned off for it.
    case unprotected(consequence: String)

    /// Returns the part that a section of the configuration serves alone.
    fileprivate init?(section path: [String]) {
        switch path {
        case ["http"], ["system", "metrics"], ["security", "network"], ["security", "oidc"]: self = .listener
        case ["disaster_recovery", "backup"]: self = .backup
        default: return nil
        }
    }
}

extension LoadedConfiguration {
    /// Returns the part that an error concerns, or `nil` if the daemon cannot work with the error.
    package func part(refusedBy error: Diagnostic) -> DaemonPart? {
        switch error.code.number {
        case 582: return .runbooks
        case 542: return .unprotected(consequence: "A route without authentication is off")
        case 548: return .unprotected(consequence: "The HTTP listener serves only /health and /ready")
        case 554: return .unprotected(consequence: "Links use https://")
        case 581: return .unprotected(consequence: "The probes that need a login report unknown")
        default: break
        }
        // Through an anchor, one value can be in several sections.
        let parts = Set(self.tree?.parts(at: error.span, under: []) ?? [])
        return parts.count == 1 ? parts.first ?? nil : nil
    }
}

extension YAMLNode {
    /// Returns the part for each key or value at this position, which is `nil` outside those sections.
    fileprivate func parts(at span: SourceSpan, under path: [String]) -> [DaemonPart?] {
        let part = DaemonPart(section: path)
        guard part == nil, let pairs = self.mapping else {
            return self.covers(span) ? [part] : []
        }
        return pairs.flatMap { pair -> [DaemonPart?] in
            let path = path + [pair.key.text]
            return pair.key.span.contains(span) ? [DaemonPart(section: path)] : pair.value.parts(at: span, under: path)
        }
    }

    /// Whether the position is in the node, whose entries may come from several files.
    private func covers(_ span: SourceSpan) -> Bool {
        self.span.contains(span) || (self.sequence ?? []).contains { $0.covers(span) }
            || (self.mapping ?? []).contains { $0.key.span.contains(span) || $0.value.covers(span) }
    }
}
