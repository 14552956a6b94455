// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables

/// The `diagnosis:` settings of `selfheal diagnose` and of the daemon.
package struct DiagnosisSettings: Hashable, Settings {
    /// The paths of the site's rules files, in order.
    package var rules: [String] = []
    /// The files and directories on the hosts in which to look for recent changes, besides the usual ones.
    package var configPaths: [String] = []
    /// Whether the daemon diagnoses the nodes of each triggered run.
    package var isAutomatic = true

    package init() {}
}

extension DiagnosisSettings {
    static let keys = KeyTable(
        "diagnosis",
        [
            Key("rules", .oneOrList(.path), \Self.rules, "Files with rules that extend the built-in ones."),
            Key(
                "config_paths",
                .texts,
                \Self.configPaths,
                "Further files and directories on the hosts in which to look for recent changes."
            ),
            Key("automatic", .flag, \Self.isAutomatic, "Whether the daemon diagnoses the nodes of each triggered run."),
        ]
    )
}
