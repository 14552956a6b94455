// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunPlan
import RunVocabulary
import SelfhealConfiguration

extension FileDigests {
    /// Ignores paths and the order of entries, which may differ between machines.
    init(of files: LoadedFiles) {
        func digest(_ entries: [[String]]) -> String {
            let sorted = entries.sorted { $0.lexicographicallyPrecedes($1) }
            return ContentDigest(ofCanonical: .array(sorted.map { .array($0.map { .string($0) }) })).short
        }
        let configuration = files.configuration
        let runbooks = files.snapshot.runbooks.map { [$0.name, "\($0.isManual)"] + $0.inputs.files.values.sorted() }
        let people = configuration.people.map { person -> [String] in
            let accounts = [
                person.unixUser, person.certificate, person.oidcSubject, person.slack, person.email, person.phone,
            ]
            return [person.name.text] + accounts.map { $0 ?? "" } + person.roles.sorted()
        }
        var permissions: [[String]] = [
            [
                "rules", "\(configuration.permissions != nil)", "\(configuration.requesterMayApprove)",
                "\(configuration.allowsSpeakingForOthers)", configuration.oidc?.issuer ?? "",
            ]
        ]
        for (role, granted) in configuration.permissions ?? [:] {
            permissions.append(["role", role] + granted.map(\.text).sorted())
        }
        for (group, roles) in configuration.oidc?.groupRoles ?? [:] {
            permissions.append(["group", group] + roles.sorted())
        }
        self.init(
            runbooks: digest(runbooks),
            people: digest(people),
            permissions: digest(permissions),
            hasRejectedFiles: files.snapshot.refusal != nil || !files.snapshot.rejections.isEmpty
                || configuration.listenerRefusal != nil || configuration.backup.refusal != nil
                || !configuration.network.refusals.isEmpty
        )
    }
}
