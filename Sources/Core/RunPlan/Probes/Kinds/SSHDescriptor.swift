// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let ssh = ProbeDescriptor(
        name: "ssh",
        summary: "Runs a read-only command on the target.",
        fields: [
            .answered,
            ProbeField("exit_status", .int, "The command's exit status."),
            ProbeField("stdout", .string, "The standard output; unknown if it is longer than 'max_output'."),
            ProbeField("stderr", .string, "The standard error; unknown if it is longer than 'max_output'."),
            .latency, .problem,
        ],
        health: ProbeHealthRule("the command exits with status 0") { facts in
            guard case .int(let status) = facts["exit_status"] else {
                return nil
            }
            if status != 0 {
                facts["problem"] = .string("the command ended with status \(status)")
            }
            return .bool(status == 0)
        }
    )
}
