// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `security.rbac`.
extension ConfigurationReader {
    /// Returns the permissions by role, or `nil` if the section is absent or disabled.
    func permissions(_ security: inout MappingReader, _ site: SelfhealConfiguration) -> [String: [Permission]]? {
        // Earlier versions accepted any keys beside 'enabled: false'.
        guard security.pair("rbac")?.value["enabled"]?.scalar?.text != "false" else {
            return nil
        }
        var permissions: [String: [Permission]]?
        security.section("rbac") { rbac, _ in
            _ = rbac.bool("enabled")
            permissions = [:]
            for (role, node) in rbac.named("permissions", "a mapping of roles to their permissions") ?? [] {
                let texts = (node.sequence ?? [node]).compactMap { rbac.text($0, role.value) }
                permissions?[role.value] = self.name(role, "role").map { _ in
                    texts.compactMap { self.permission($0, site) }
                }
            }
        }
        return permissions
    }

    private func permission(_ text: Spanned<String>, _ site: SelfhealConfiguration) -> Permission? {
        guard let permission = Permission(text: text.value) else {
            let resource = text.value.split(separator: ":").dropFirst().first ?? "*"
            let known = (Permission.Action.allCases.map(\.rawValue) + ["*"]).map { "\($0):\(resource)" }
            self.sink.report(.unknownWord(text.value, for: "permissions", at: text.span, known: known))
            return nil
        }
        guard let name = permission.cluster else {
            return permission
        }
        let cluster = (try? site.selecting(name))?.inventory.clusterName
        guard let cluster, permission.action != .audit else {
            let clusters: [String?] = permission.action == .audit ? [nil] : site.clusters.map(\.clusterName)
            let known = clusters.map { Permission(permission.action, on: permission.resource, in: $0).text }
            self.sink.report(.unknownWord(text.value, for: "permissions", at: text.span, known: known))
            return nil
        }
        return Permission(permission.action, on: permission.resource, in: cluster)
    }
}

extension KeyTable {
    static let rbac = KeyTable(
        "rbac",
        [
            Key("enabled", .bool, default: true, "Whether the section applies."),
            Key(
                "permissions",
                .map(.texts),
                required: true,
                "The permissions of each role, as ACTION:RESOURCE or ACTION:RESOURCE:CLUSTER. Anything that is not granted is refused."
            ),
        ]
    )
}
