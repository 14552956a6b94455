// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The result of reading a user's groups from a set of claims.
enum GroupsClaim: Hashable, Sendable {
    case groups([String])
    case missing
    /// The provider has replaced the claim with a reference, as Entra ID does for a user with more than 200 groups.
    case overage
    /// The claim has another type, such as `an object`.
    case unreadable(String)

    /// Reads the claim with this name, or else the one at this path, such as `realm_access.roles`.
    init(_ name: String, in claims: JSON) {
        switch Self.value(at: name[...], in: claims) {
        case .string(let group)?: self = .groups([group])
        case .array(let elements)?:
            let groups = elements.compactMap(\.stringValue)
            self = groups.isEmpty && !elements.isEmpty ? .unreadable("a list without texts") : .groups(groups)
        case .null?, nil:
            let isReference = claims["_claim_names"]?[name] != nil || name == "groups" && claims["hasgroups"] != nil
            self = isReference ? .overage : .missing
        case let other?: self = .unreadable(other.kindName)
        }
    }

    /// Follows a path whose names may contain dots themselves, as the ids of Keycloak's clients do.
    private static func value(at path: Substring, in json: JSON) -> JSON? {
        if let own = json[String(path)] {
            return own
        }
        for member in json.members ?? [] where path.hasPrefix(member.name + ".") {
            if let found = self.value(at: path.dropFirst(member.name.count + 1), in: member.value) {
                return found
            }
        }
        return nil
    }

    var names: [String] {
        if case .groups(let groups) = self { groups } else { [] }
    }

    /// Says why the claim gave no groups, and what to change; `known` holds the names of the claims that were sent.
    func problem(of name: String, among known: [String]) -> String? {
        let claim = "the claim '\(name)'"
        switch self {
        case .groups: return nil
        case .missing:
            let sent = OIDCClient.quoted(Set(known).sorted().joined(separator: ", "))
            return
                "the provider did not send \(claim) (it sent: \(sent)); if the user has groups, check 'groups_claim' "
                + "and 'scopes' under 'security.oidc', and the client's claims at the provider"
        case .overage:
            return
                "the provider left out \(claim) because the user is in too many groups (group overage); in Entra ID, "
                + "send only the groups that are assigned to the application, or use app roles with 'groups_claim: roles'"
        case .unreadable(let kind):
            return "\(claim) is \(kind); set 'security.oidc.groups_claim' to the path of a text or a list of texts"
        }
    }
}
