// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ProjectFiles
import RunbookLanguage
import SelfhealConfiguration

/// Lets the commands that need no configuration show the failover that the default configuration would run.
enum LocalSite {
    /// The default configuration, if there is a valid one.
    static var configuration: SelfhealConfiguration? {
        guard let option = try? ConfigurationOption.parse([]), TextFile.exists(option.resolvedPath) else {
            return nil
        }
        return option.loadForSocket()
    }

    /// Returns the built-in runbook that a path stands for at this site, and says so if that is another one.
    static func path(_ path: String) -> String {
        guard let names = FailoverNames.named(by: path), self.configuration?.usesSitePrograms == true else {
            return path
        }
        self.announce(names.withSitePrograms, inPlaceOf: path)
        return BuiltinPath.prefix + names.withSitePrograms
    }

    static func announce(_ steps: String, inPlaceOf path: String) {
        Terminal.printMessage("note: this configuration runs the steps of \(steps) for \(path)")
    }
}
