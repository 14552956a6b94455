// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

/// A request to pause a run.
package struct PauseBody: Hashable, Sendable, Codable {
    package var reason: String?

    package init(reason: String?) {
        self.reason = reason
    }

    private enum CodingKeys: String, CodingKey {
        case reason = "reason"
    }
}

/// A request to continue a paused run.
package struct ResumeBody: Hashable, Sendable, Codable {
    /// Whether the command that a retry asks about is skipped instead of sent.
    package var skip: Bool?
    /// The `since` of the pause that the caller saw; the request is refused if the run has paused again since.
    package var since: Int64?

    package init(skip: Bool?) {
        self.skip = skip
    }

    private enum CodingKeys: String, CodingKey {
        case skip = "skip"
        case since = "since"
    }
}

/// The routes that pause, continue and retry runs.
extension WebAPI {
    var steeringRoutes: [APIRoute] {
        let control = self.control
        return [
            .post("/runs/{run}/pause", "pauseRun", "Pauses a run before its next command.", rule: .permission(.pause)) {
                (call, body: PauseBody) in
                try await self.confirm(.pause(run: call[path: "run"], because: body.reason ?? ""), call)
            },
            .post("/runs/{run}/resume", "resumeRun", "Continues a paused run.", rule: .permission(.pause)) {
                (call, body: ResumeBody) in
                try await self.confirm(
                    .resume(run: call[path: "run"], skips: body.skip ?? false, since: body.since),
                    call
                )
            },
            .post(
                "/runs/{run}/retry/plan",
                "planRetry",
                "The commands that a retry would skip and send. No host is contacted.",
                rule: .permission(.read)
            ) { (call, body: RetryOptions) in
                try await control.previewRetry(of: call[path: "run"], body, as: call.principal)
            },
            .post(
                "/runs/{run}/retry",
                "retryRun",
                "Starts a run that continues one that ended early.",
                rule: .permission(.start),
                status: 201
            ) { (call, body: RetryOptions) in
                try await control.retry(call[path: "run"], body, as: call.principal)
            },
        ]
    }
}
