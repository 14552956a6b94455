// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ExternalSources
import SelfhealConfiguration

/// The values of `--environment` and `--set`, which override the configuration files.
///
/// This is not an option group, because a debug build validates a nested group many times at each start.
struct ConfigurationOverrides {
    static var environmentHelp: ArgumentHelp {
        "The environment whose overrides apply, such as production. Defaults to SELFHEAL_ENVIRONMENT."
    }

    static var setHelp: ArgumentHelp {
        "Override a configuration value, as in monitoring.interval=5s. Repeatable."
    }

    var overlay: String?
    var settings: [String] = []

    /// The first overridden key that affects the engine.
    ///
    /// The other keys locate the store or supply values to the run.
    var firstEngineSetting: Substring? {
        self.settings.first { !$0.hasPrefix("store.") && !$0.hasPrefix("defaults.") }?.prefix { $0 != "=" }
    }

    /// The process environment and the local files, with the overrides applied.
    var sources: ConfigurationSources {
        var sources = ConfigurationSources.here
        sources.overlay = self.overlay ?? Environment["SELFHEAL_ENVIRONMENT"].flatMap { $0.isEmpty ? nil : $0 }
        sources.settings = self.settings
        sources.readExternal = ExternalLoad(waits: true).reader
        return sources
    }
}
