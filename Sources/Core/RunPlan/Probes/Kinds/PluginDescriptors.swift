// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

/// The probes that run a program on the engine's machine.
extension ProbeDescriptor {
    package static let plugin = ProbeDescriptor(
        name: "plugin",
        summary: "Runs a local program that reads and prints JSON.",
        arguments: [
            command,
            ProbeArgument("input", .text, "a text that the program reads as 'input'"),
            ProbeArgument(
                "secret",
                .secret,
                "a secret that the program reads as 'secret', as ${NAME} or ${file:/path}"
            ),
        ],
        fields: [
            .answered,
            ProbeField("healthy", .bool, "The program's verdict, if it gives one."),
            message,
            ProbeField("stdout", .string, "The JSON object, from which 'outputs' are read."),
            .latency, .problem,
        ],
        headlineFields: ["healthy"],
        health: ProbeHealthRule("the program reports 'healthy'") { facts in
            guard case .bool(let isHealthy) = facts["healthy"] else {
                facts["problem"] =
                    facts["stdout"] == nil ? facts["problem"] : .string("the plug-in did not report 'healthy'")
                return nil
            }
            facts["problem"] =
                isHealthy
                ? facts["problem"]
                : facts["message"].map { .string(String($0.text.prefix(ProbeDescriptor.problemLength))) }
            return .bool(isHealthy)
        },
        samples: ProbeSamples(
            subject: .argument("command"),
            results: [true, false].map { ["healthy": .bool($0), "message": .string(""), "stdout": .string("")] }
        )
    )

    package static let nagios = ProbeDescriptor(
        name: "nagios",
        summary: "Runs a local Nagios plug-in.",
        arguments: [command],
        fields: [
            .answered,
            ProbeField("state", .string, "The state that the exit status stands for.", words: nagiosStates),
            message,
            .latency, .problem,
        ],
        headlineFields: ["state"],
        health: ProbeHealthRule("the state is not critical") { facts in
            guard case .string(let state) = facts["state"] else {
                return nil
            }
            facts["problem"] =
                state == "critical"
                ? facts["message"].map { .string(String($0.text.prefix(ProbeDescriptor.problemLength))) }
                : facts["problem"]
            return .bool(state != "critical")
        },
        samples: ProbeSamples(
            subject: .argument("command"),
            results: nagiosStates.map { ["state": .string($0), "message": .string("")] }
        )
    )

    /// The states of a Nagios plug-in, by exit status.
    package static let nagiosStates = ["ok", "warning", "critical"]

    /// Whether the probe runs a program that is told the target, so that equal calls can have different results.
    package var runsProgram: Bool {
        self.arguments.contains(Self.command)
    }

    private static let command = ProbeArgument(
        "command",
        .commandLine,
        "the program and its arguments",
        isRequired: true
    )
    private static let message = ProbeField("message", .string, "The program's explanation.")
}
