// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
package import RunPlan

/// An error in one channel's configuration.
struct ChannelProblem: Error, Hashable, Sendable {
    let message: String

    init(_ message: String) {
        self.message = message
    }
}

/// The validated channels, by name.
package struct ChannelDirectory: Sendable {
    /// The configuration errors, sorted by channel name.
    package struct Invalid: Error, Hashable, Sendable, CustomStringConvertible {
        package struct Problem: Hashable, Sendable {
            package var channel: String
            package var message: String
        }

        package var problems: [Problem]

        package var description: String {
            self.problems.map { "channel '\($0.channel)': \($0.message)" }.joined(separator: "\n")
        }
    }

    struct Entry: Sendable {
        let channel: any Channel
    }

    private let entries: [String: Entry]

    /// Checks every channel and finds all problems at once; nothing is sent.
    ///
    /// `unixMilliseconds` is the wall clock, for the moment of sending that a webhook's signature covers.
    package init(
        _ configurations: [String: ChannelConfiguration],
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(Invalid) {
        var entries: [String: Entry] = [:]
        var problems: [Invalid.Problem] = []
        for (name, configuration) in configurations.sorted(by: { $0.key < $1.key }) {
            do throws(ChannelProblem) {
                let channel: any Channel =
                    switch configuration {
                    case .smtp(let smtp): try MailChannel(smtp, transfer: transfer, unixMilliseconds: unixMilliseconds)
                    case .webhook(let webhook):
                        try WebhookChannel(webhook, transfer: transfer, unixMilliseconds: unixMilliseconds)
                    case .slack(let slack):
                        try SlackChannel(slack, transfer: transfer, unixMilliseconds: unixMilliseconds)
                    case .slackApp(let app):
                        try SlackAppChannel(app, transfer: transfer, unixMilliseconds: unixMilliseconds)
                    case .pagerDuty(let pagerDuty):
                        try PagerDutyChannel(pagerDuty, transfer: transfer, unixMilliseconds: unixMilliseconds)
                    case .sms(let sms): try SMSChannel(sms, transfer: transfer, unixMilliseconds: unixMilliseconds)
                    case .teams(let teams):
                        try TeamsChannel(teams, transfer: transfer, unixMilliseconds: unixMilliseconds)
                    case .plugin(let command): PluginChannel(command: command)
                    case .file(let path): try FileChannel(path: path)
                    case .console: try FileChannel(path: "/dev/stderr")
                    }
                entries[name] = Entry(channel: channel)
            } catch {
                problems.append(Invalid.Problem(channel: name, message: error.message))
            }
        }
        guard problems.isEmpty else { throw Invalid(problems: problems) }
        self.entries = entries
    }

    /// For tests: channels that are not made from configuration.
    init(_ channels: [String: any Channel]) {
        self.entries = channels.mapValues { Entry(channel: $0) }
    }

    package var names: [String] { self.entries.keys.sorted() }

    /// Tests every channel at the same time, without sending a message.
    package func check(timeout: Duration) async -> [String: ChannelCheck] {
        await withTaskGroup(of: (String, ChannelCheck).self) { group in
            for (name, entry) in self.entries {
                group.addTask { (name, await entry.channel.check(timeout: timeout)) }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }

    subscript(name: String) -> Entry? { self.entries[name] }
}
