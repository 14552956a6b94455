// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Escalations
package import Outbox
import RunPlan
package import RunVocabulary

/// The configuration that turns notices into rows of the outbox.
package struct NoticeRoutes: Sendable {
    /// The title of the daemon's own notices.
    package var title: String
    /// The channels of the daemon's own notices.
    package var channels: [String]
    package var escalation: EscalationRules
    /// The address of the console.
    package var publicURL: String?
    /// Whether any channel takes follow-ups.
    package var hasFollowUps = true

    package init(title: String, channels: [String], escalation: EscalationRules, publicURL: String? = nil) {
        self.title = title
        self.channels = channels
        self.escalation = escalation
        self.publicURL = publicURL
    }

    package func message(of notice: MonitorNotice, at moment: Instant) -> OutboxMessage {
        let digest = ContentDigest(of: Array((notice.message + (notice.incident ?? "")).utf8))
        let name = "watch-\(digest.description.suffix(16))"
        var message = OutboxMessage(
            id: "\(name)-\(moment.milliseconds)",
            incident: notice.incident ?? name,
            runbook: notice.runbook ?? "watch",
            title: self.title,
            severity: notice.severity,
            text: notice.message,
            at: moment
        )
        message.run = notice.run?.text ?? OutboxMessage.noRun
        return message
    }

    /// Returns the rows of one of the daemon's notices.
    package func rows(
        of notice: MonitorNotice,
        as origin: OutboxRow.Origin = .daemon,
        at moment: Instant,
        cluster: String? = nil
    ) -> [OutboxRow] {
        var (time, notBefore): (Instant, Instant?) = (moment, nil)
        if origin == .suppressed {
            // Equal notices within one period get the same id, so that the summary lists them once.
            time = Instant(milliseconds: moment.milliseconds - moment.milliseconds % OutboxLimits.summaryDelay.count)
            notBefore = moment + OutboxLimits.summaryDelay
        }
        let message = self.message(of: notice, at: time)
        return self.channels.filter { !notice.avoiding.contains($0) }.map {
            OutboxRow(
                message,
                to: $0,
                origin: notice.avoiding.isEmpty ? origin : .report,
                cluster: cluster,
                notBefore: notBefore
            )
        }
    }

    /// Adds the changes of an update; `label` is the name of its cluster, if there are several.
    package func add(
        _ update: ProblemUpdate,
        at moment: Instant,
        cluster: String? = nil,
        label: String? = nil,
        to changes: inout OutboxChanges
    ) {
        let prefix = label.map { "[\($0)] " } ?? ""
        let suppressed = update.suppressed.filter { $0.severity == .critical }
        for (notices, origin) in [(update.notices, OutboxRow.Origin.daemon), (suppressed, .suppressed)] {
            for var notice in notices {
                notice.message = prefix + notice.message
                changes.added += self.rows(of: notice, as: origin, at: moment, cluster: cluster)
            }
        }
        for run in update.endedEscalations {
            changes.cancel(RunMessages.pageKey(run, nil, nil), at: moment)
        }
        for resolution in update.resolutions where self.hasFollowUps {
            let text = prefix + resolution.text
            let notice = MonitorNotice(severity: .info, runbook: nil, message: text, incident: resolution.incident)
            var message = self.message(of: notice, at: moment)
            message.id += "-resolved"
            message.kind = .resolved
            changes.add(followUp: message, cluster: cluster)
        }
    }
}
