// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import CurlTransfer
import Notifications
package import RunPlan
import RunVocabulary
import SystemIO

/// Turns clicks in Slack into votes, and keeps the Socket Mode connections open.
package struct SlackApprovals: Sendable {
    /// Logs a message; `isProblem` distinguishes warnings from information.
    package typealias Log = @Sendable (_ message: String, _ isProblem: Bool) -> Void

    /// The most clicks that are handled at the same time.
    private static let concurrencyLimit = 8
    /// The time between checks for a changed configuration.
    private static let reloadInterval = Duration.seconds(1)

    private let inbox: SlackInbox
    private let control: any RemoteControl
    private let apps: @Sendable () -> [ChannelConfiguration.SlackApp]
    private let identify: @Sendable (_ user: String) -> Principal?
    private let log: Log

    /// `apps` and `identify` read the current configuration; the latter returns `nil` for a user who is not listed.
    package init(
        inbox: SlackInbox,
        control: any RemoteControl,
        apps: @escaping @Sendable () -> [ChannelConfiguration.SlackApp],
        identify: @escaping @Sendable (_ user: String) -> Principal?,
        log: @escaping Log
    ) {
        self.inbox = inbox
        self.control = control
        self.apps = apps
        self.identify = identify
        self.log = log
    }

    /// Handles clicks until the task is cancelled.
    package func run() async {
        // A daemon without buttons needs no transfer thread.
        await self.wait { self.apps().contains(where: \.takesClicks) }
        guard !Task.isCancelled else { return }
        let transfer = CurlTransfer()
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.keepSocketsOpen(transfer) }
            var running = 0
            for await click in self.inbox.clicks {
                if running == Self.concurrencyLimit {
                    await group.next()
                } else {
                    running += 1
                }
                group.addTask { await self.handle(click, transfer) }
            }
        }
        await transfer.shutdown()
    }

    private func wait(until condition: () -> Bool) async {
        while !Task.isCancelled, !condition() {
            try? await Task.sleep(for: Self.reloadInterval)
        }
    }

    /// The apps that use Socket Mode; channels that share an app share its connection.
    private var socketApps: [ChannelConfiguration.SlackApp] {
        var seen: Set<Secret<String>> = []
        return self.apps().filter { app in app.appToken.map { seen.insert($0).inserted } ?? false }
    }

    private func keepSocketsOpen(_ transfer: CurlTransfer) async {
        while !Task.isCancelled {
            let apps = self.socketApps
            await withDiscardingTaskGroup { group in
                for app in apps {
                    group.addTask {
                        await SocketMode(app: app, inbox: self.inbox, transfer: transfer, log: self.log).run()
                    }
                }
                await self.wait { self.socketApps != apps }
                group.cancelAll()
            }
        }
    }

    private func handle(_ click: SlackClick, _ transfer: CurlTransfer) async {
        let (headline, text) = await self.vote(click)
        guard let channel = click.channel else { return }
        do throws(SlackAPI.Failure) {
            let api = try SlackAPI(click.app, transfer: transfer) { SystemWallClock().now.milliseconds }
            try await api.reply(to: click.user, in: channel, thread: click.thread, headline: headline, text: text)
        } catch {
            self.log("Slack user \(click.user) did not get the reply '\(text)': \(error.message)", true)
        }
    }

    /// Casts the vote, records the access, and returns the reply for the user.
    private func vote(_ click: SlackClick) async -> (headline: String, text: String) {
        let listed = self.identify(click.user)
        var access = AccessRecord(
            principal: listed ?? Self.stranger(click.user),
            operation: click.decision.command
        )
        access.run = click.ballot.run
        let noun = click.decision.isAboutApproval ? "vote" : "answer"
        do throws(ControlFailure) {
            let result = try await self.control.recording(access) { (_) async throws(ControlFailure) in
                try await self.cast(click, as: listed)
            }
            return ("Your \(noun) was counted", result.text)
        } catch {
            return ("Your \(noun) was not counted", error.text + (error.help.map { "; \($0)" } ?? ""))
        }
    }

    private func cast(_ click: SlackClick, as listed: Principal?) async throws(ControlFailure) -> ControlResult {
        guard let listed else {
            throw ControlFailure(
                .forbidden,
                "the Slack user \(click.user) is not listed in Selfheal's configuration",
                help: "add 'slack: \(click.user)' to your entry under 'people:'"
            )
        }
        let request = OperatorRequest.vote(
            run: click.ballot.run,
            step: click.ballot.step,
            decision: click.decision,
            digest: click.ballot.digest,
            comment: click.decision == .denied ? "denied in Slack" : "",
            speakingFor: nil
        )
        return try await self.control.perform(request, as: listed)
    }

    /// A Slack user who is not listed, as the audit log names them.
    private static func stranger(_ user: String) -> Principal {
        Principal(
            name: PersonName("slack:\(user)"),
            roles: [],
            authentication: .slack(user: user),
            isListed: false,
            isEngineUser: false,
            isPrivileged: false,
            permissions: []
        )
    }
}
