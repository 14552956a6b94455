// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
import RunPorts
package import RunVocabulary

/// Sends notifications over the configured channels.
package struct ChannelNotifier: Notifier {
    private let service: NotificationService
    /// The console's public address, to which approval requests link.
    private let consoleURL: String?

    package init(service: NotificationService, consoleURL: String? = nil) {
        self.service = service
        self.consoleURL = consoleURL
    }

    package func notify(_ notice: RunCore.Notice, of binding: RunBinding, at moment: Instant) async -> [Delivery] {
        let message = Notifications.Notice(
            id: notice.id.text,
            run: binding.run.text,
            runbook: binding.plan.runbook,
            title: binding.plan.title,
            severity: Self.severity(notice.severity),
            message: notice.message + self.approvalLink(for: notice, of: binding.run),
            step: notice.step?.text,
            facts: [
                .init("cluster", binding.inventory.clusterName), .init("requested by", binding.requestedBy.text),
            ],
            unixMilliseconds: moment.milliseconds
        )
        return await self.deliver(message, to: notice.channels)
    }

    /// Returns a line with the address of the approval page, or an empty text if the notice is not an approval request.
    private func approvalLink(for notice: RunCore.Notice, of run: RunID) -> String {
        guard let url = self.consoleURL, let step = notice.step, notice.id.text == "\(run)-\(step)-gate" else {
            return ""
        }
        // Step names need no escaping, but the marks of loops and repeats do.
        let escaped = step.text.replacing("[", with: "%5B").replacing("]", with: "%5D").replacing("#", with: "%23")
        return "\nIn a browser: \(url)/runs/\(run)/approval?step=\(escaped)"
    }

    /// A notification about the engine as a whole, which belongs to no run.
    package struct Announcement: Sendable {
        let id: String
        let runbook: String
        let title: String
        let severity: RunVocabulary.Severity
        let message: String

        package init(id: String, runbook: String, title: String, severity: RunVocabulary.Severity, message: String) {
            self.id = id
            self.runbook = runbook
            self.title = title
            self.severity = severity
            self.message = message
        }
    }

    package func announce(_ announcement: Announcement, on channels: [String], at moment: Instant) async -> [Delivery] {
        let message = Notifications.Notice(
            id: announcement.id,
            run: "none",
            runbook: announcement.runbook,
            title: announcement.title,
            severity: Self.severity(announcement.severity),
            message: announcement.message,
            step: nil,
            facts: [],
            unixMilliseconds: moment.milliseconds
        )
        return await self.deliver(message, to: channels)
    }

    private func deliver(_ message: Notifications.Notice, to channels: [String]) async -> [Delivery] {
        await self.service.deliver(message, to: channels).map { report in
            switch report.outcome {
            case .delivered: Delivery(channel: report.channel, failure: nil, warning: report.remark)
            case .failed(let reason): Delivery(channel: report.channel, failure: reason)
            case .unknownChannel:
                Delivery(channel: report.channel, failure: "the configuration has no channel with that name")
            }
        }
    }

    private static func severity(_ severity: RunVocabulary.Severity) -> Notifications.Notice.Severity {
        switch severity {
        case .info: .info
        case .warning: .warning
        case .critical: .critical
        }
    }
}
