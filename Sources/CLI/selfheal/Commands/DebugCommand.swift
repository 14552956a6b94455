// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import RunVocabulary
import SelfhealConfiguration

extension LogSettings.Level: ExpressibleByArgument {}

struct DebugCommand: AsyncParsableCommand {
    enum Switch: String, CaseIterable, ExpressibleByArgument {
        case on
        case off
    }

    static let configuration = CommandConfiguration(
        commandName: "debug",
        abstract: "Show the daemon's memory and timings, or change its log level while it runs.",
        discussion: """
            A change overrides the configuration until its time is over, until --reset, or until the daemon restarts. \
            Read the entries with 'selfheal logs --follow'.
            """
    )

    private static let usualDuration = "30m"
    private static let longestDuration = Milliseconds.minutes(24 * 60)

    @Option(help: "The lowest level that is logged.")
    var level: LogSettings.Level?

    @Option(help: "Whether the time per subsystem is measured.")
    var profiling: Switch?

    @Option(name: .customLong("for"), help: "How long the change lasts, up to 24h. (default: \(Self.usualDuration))")
    var duration: String?

    @Flag(help: "Return to the configured settings.")
    var reset = false

    @OptionGroup var configuration: ConfigurationOption

    func validate() throws {
        _ = try self.request()
    }

    func run() async throws {
        try await OperatorOptions.send(DaemonRequest.debug(self.request()), self.configuration, evenIfWrong: true)
    }

    private func request() throws -> DebugRequest {
        guard self.level != nil || self.profiling != nil else {
            guard self.duration == nil else {
                throw ValidationError("--for needs --level or --profiling")
            }
            return self.reset ? .reset : .status
        }
        guard !self.reset else {
            throw ValidationError("--reset cannot be combined with --level or --profiling")
        }
        let text = self.duration ?? Self.usualDuration
        guard let duration = Milliseconds(text: text), duration > .zero, duration <= Self.longestDuration else {
            throw ValidationError("--for must be a duration above zero and up to 24h, such as 10m; got '\(text)'")
        }
        return .change(level: self.level?.rawValue, isProfiling: self.profiling.map { $0 == .on }, duration: duration)
    }
}
