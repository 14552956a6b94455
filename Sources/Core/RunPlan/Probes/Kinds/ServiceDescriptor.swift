// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary

/// The state of a service, as its manager knows it.
package enum ServiceState: String, Sendable, CaseIterable {
    case running
    /// It is not running and has not crashed; its cause has ``ProblemPhrase/noStopRequest`` unless a stop was requested.
    case stopped
    /// It ended with an error, and no stop was requested.
    case crashed
    case starting
    case stopping
    case crashLoop = "crash_loop"
    /// It crashed so often that systemd refuses to start it.
    case startLimit = "start_limit"
    case missing
}

extension ProbeDescriptor {
    package static let service = ProbeDescriptor(
        name: "service",
        summary: "Reads the state of a service over SSH, from systemd, its container engine or its status command.",
        arguments: [
            ProbeArgument("name", .text, "the service under 'services', in place of that of the target's role"),
            ProbeArgument(
                "unit",
                .text,
                "the systemd unit to ask instead; NAME.service applies only without a status command"
            ),
            ProbeArgument("rights", .choice(["true", "false"]), "whether to check the right to control the service"),
        ],
        fields: [
            .answered,
            ProbeField(
                "state",
                .string,
                "The state. Unknown if a stop cannot be distinguished from a crash.",
                words: ServiceState.allCases.map(\.rawValue)
            ),
            ProbeField("running", .bool, "Whether the service is running. It can be known when 'state' is not."),
            ProbeField("uptime", .duration, "The age of the running process."),
            ProbeField("restarts", .int, "The automatic restarts since the last requested start."),
            ProbeField(
                "cause",
                .string,
                "The reason that it is not running, with the end of its log; otherwise empty."
            ),
            ProbeField(
                "last_exit",
                .string,
                "While a new process runs in a crash loop, the end of the previous one's log; otherwise unknown."
            ),
            ProbeField("controllable", .bool, "With 'rights', whether Selfheal may start, stop and restart it."),
            ProbeField("sudoers", .string, "With 'rights', the line that sudoers lacks; otherwise empty."),
            .latency, .problem,
        ],
        headlineFields: ["state"],
        health: ProbeHealthRule("the service is running") { facts in
            if facts["running"] == .bool(false) {
                facts["problem"] = facts["cause"]
            }
            return facts["running"]
        },
        samples: ProbeSamples(
            subject: .composed("the service's name, or without one the word own") { $0["name"] ?? "own" },
            results: ServiceState.allCases.map { state in
                [
                    "state": .string(state.rawValue), "running": .bool(state == .running),
                    "uptime": .span(.seconds(state == .running ? 3_600 : 0)), "restarts": .int(0),
                    "cause": .string(state == .running ? "" : "the service is not running"),
                    "controllable": .bool(state != .missing), "sudoers": .string(""),
                ]
            }
        )
    )
}
