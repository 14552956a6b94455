// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
package import RunVocabulary
import RunbookLanguage
import RunbookSource
import RunbookYAML

/// The Alertmanager in which every hold on nodes is also a silence.
package struct AlertmanagerSettings: Sendable, Hashable {
    package enum Match: String, CaseIterable, Sendable {
        case host = "host"
        case name = "name"
    }

    package var url: Secret<String>
    /// The label of an alert that identifies its node.
    package var label: String
    package var match: Match
    package var tls = TLSOptions()
}

extension KeyTable {
    static let alertmanager = KeyTable(
        "alertmanager",
        including: [.clientTLS],
        [
            Key("url", .text, required: true, "The URL of an Alertmanager. It may contain a user and a password."),
            Key("label", .text, default: "instance", "The label that identifies the node of an alert."),
            Key(
                "match",
                .word(of: AlertmanagerSettings.Match.self),
                default: "host",
                "Whether that label has the node's host or its name. A port may follow."
            ),
        ]
    )
}

extension ConfigurationReader {
    func alertmanager(_ watch: inout MappingReader) -> AlertmanagerSettings? {
        var settings: AlertmanagerSettings?
        watch.section("alertmanager") { section, _ in
            let label = section.text("label")?.value ?? "instance"
            let match = section.word("match", AlertmanagerSettings.Match.self)?.value ?? .host
            let tls = self.clientTLS(&section)
            settings = self.webAddress(&section, "url", isSecret: false).map {
                AlertmanagerSettings(url: $0, label: label, match: match, tls: tls)
            }
        }
        return settings
    }
}
