// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// The access that a configuration grants, as far as it can be read despite errors elsewhere.
///
/// A removal is permanent, so a part that has an error is never taken as one.
package struct AccessRules: Sendable {
    fileprivate let configuration: SelfhealConfiguration
    /// The people whose entries have errors.
    fileprivate let unreadable: Set<String>
    fileprivate let isSecurityReadable: Bool

    /// Fails if an error may hide a person.
    init?(_ configuration: SelfhealConfiguration, tree: YAMLNode, diagnostics: [Diagnostic]) {
        let errors = diagnostics.filter { $0.severity == .error }
        guard !tree.hasMisplacedKey(like: ["people", "security", "include"], errors) else {
            return nil
        }
        let entries = tree["people"]?.sequence ?? []
        if entries.isEmpty {
            // Unless the errors only report missing approvers, the file may be incomplete.
            guard errors.allSatisfy({ $0.code == .noApprovers }) else {
                return nil
            }
        }
        guard entries.count == configuration.people.count, entries.allSatisfy({ $0["name"]?.hasError(errors) == false })
        else {
            return nil
        }
        self.configuration = configuration
        self.unreadable = Set(entries.filter { $0.hasError(errors) }.compactMap { $0["name"]?.scalar?.text })
        self.isSecurityReadable = tree["security"]?.hasError(errors) != true
    }
}

extension SelfhealConfiguration {
    /// Returns the configuration with only the people, roles, accounts and permissions that the rules also grant.
    package func withdrawingAccess(notIn rules: AccessRules) -> SelfhealConfiguration {
        let new = rules.configuration
        var kept = self
        kept.people = self.people.compactMap { person in
            rules.unreadable.contains(person.name.text)
                ? person : new.people.first { $0.name == person.name }.map(person.limited)
        }
        guard rules.isSecurityReadable else {
            return kept
        }
        kept.allowsSpeakingForOthers = self.allowsSpeakingForOthers && new.allowsSpeakingForOthers
        for (role, granted) in self.permissions ?? [:] {
            guard let limits = new.permissions.map({ $0[role] ?? [] }), limits != granted else {
                continue
            }
            var seen: Set<Permission> = []
            kept.permissions?[role] = granted.flatMap { old in limits.compactMap { old.limited(to: $0) } }
                .filter { seen.insert($0).inserted }
        }
        kept.oidc = self.oidc?.issuer == new.oidc?.issuer ? self.oidc : nil
        for (group, roles) in kept.oidc?.groupRoles ?? [:] {
            kept.oidc?.groupRoles[group] = new.oidc?.groupRoles[group].map { roles.filter($0.contains) }
        }
        return kept
    }
}

extension Permission {
    /// Returns the rights that both grant; a wildcard on either side does not keep the right to ad-hoc commands.
    fileprivate func limited(to other: Permission) -> Permission? {
        self.intersection(other).flatMap { common in
            !common.grantsAdHocCommands || self.grantsAdHocCommands && other.grantsAdHocCommands ? common : nil
        }
    }
}

extension Person {
    fileprivate func limited(to other: Person) -> Person {
        var person = self
        person.roles = self.roles.filter(other.roles.contains)
        for account in [\Person.unixUser, \.certificate, \.oidcSubject, \.slack]
        where self[keyPath: account] != other[keyPath: account] {
            person[keyPath: account] = nil
        }
        return person
    }
}

extension YAMLNode {
    private var children: [YAMLNode] {
        self.sequence ?? self.mapping?.map(\.value) ?? []
    }

    /// The children of a merged node can be in other files, and so outside its span.
    fileprivate func hasError(_ errors: [Diagnostic]) -> Bool {
        let spans = [self.span] + (self.mapping ?? []).map(\.key.span)
        return errors.contains { error in spans.contains { $0.contains(error.span) } }
            || self.children.contains { $0.hasError(errors) }
    }

    /// Whether a refused key at any depth may be one of these, misspelled or wrongly indented.
    fileprivate func hasMisplacedKey(like names: [String], _ errors: [Diagnostic]) -> Bool {
        guard !errors.isEmpty else {
            return false
        }
        let refused = (self.mapping ?? []).map(\.key).filter { key in errors.contains { $0.span == key.span } }
        return refused.contains { names.contains($0.text) || DidYouMean.suggestion(for: $0.text, among: names) != nil }
            || self.children.contains { $0.hasMisplacedKey(like: names, errors) }
    }
}

extension Diagnostic.Code {
    fileprivate static let noApprovers = Diagnostic.Code(536)
}
