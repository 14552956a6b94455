// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import HTTPService
import Logging
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SlackApprovals
import SystemIO

/// Connects the buttons in Slack to the engine.
extension Daemon {
    func takeSlackVotes() async {
        await SlackApprovals(
            inbox: self.slackInbox,
            control: self.control,
            apps: { self.engine.configuration.slackApps },
            identify: { user in
                let configuration = self.engine.configuration
                return configuration.people.first { $0.slack == user }.flatMap {
                    configuration.principal(remote: $0.name, by: .slack(user: user))
                }
            },
            log: { self.log($1 ? .warning : .info, "slack", $0.printable) }
        ).run()
    }
}

extension HTTPRoutes {
    /// The Request URL of a Slack app's interactivity, which is authenticated by its signature.
    var slackRoute: HTTPRoute {
        HTTPRoute(["POST"], "/slack/actions") { request in
            do throws(SlackInbox.Refusal) {
                try self.daemon.slackInbox.accept(
                    callback: request.body,
                    timestamp: request.header("x-slack-request-timestamp"),
                    signature: request.header("x-slack-signature"),
                    apps: self.engine.configuration.slackApps,
                    at: self.engine.clock.now + self.engine.clock.offset
                )
                return HTTPAnswer(200, "")
            } catch {
                self.control.countRefusal(of: "POST /slack/actions", status: error.status, from: request.client.address)
                self.log(
                    "slack",
                    "refused a callback: \(error.message)",
                    [JSONMember("status", .int(Int64(error.status)))]
                )
                return HTTPAnswer(error.status, error.message + "\n")
            }
        }
    }
}

extension SelfhealConfiguration {
    fileprivate var slackApps: [ChannelConfiguration.SlackApp] {
        self.channels.compactMap { if case .slackApp(let app) = $0.kind { app } else { nil } }
    }
}
