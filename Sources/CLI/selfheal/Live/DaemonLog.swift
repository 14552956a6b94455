// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration
import SelfhealDaemon

/// The daemon's log, with the options that override its configured format and file.
struct DaemonLog: LogDestination {
    let target: LogTarget
    let buffer: LogBuffer
    private let format: LogSettings.Format?
    private let file: String?

    init(format: LogSettings.Format?, file: String?) {
        let target = LogTarget()
        self.target = target
        self.buffer = LogBuffer { target.write($0) }
        self.format = format
        self.file = file
    }

    func prepare(_ configuration: SelfhealConfiguration) -> String? {
        do {
            try LogTarget.prepare(self.settings(of: configuration))
            return nil
        } catch {
            return error.text
        }
    }

    func adopt(_ configuration: SelfhealConfiguration) {
        self.target.adopt(self.settings(of: configuration))
        self.buffer.limitEntries(to: configuration.logging.entryBytes)
    }

    private func settings(of configuration: SelfhealConfiguration) -> LogSettings {
        var settings = configuration.logging
        settings.format = self.format ?? settings.format
        settings.file = self.file ?? settings.file
        return settings
    }
}
