// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import ShellSyntax

/// Recognizes the commands that test a server's configuration.
enum Validators {
    /// The programs, with the argument that makes them do so.
    private static let known: [String: (service: String, argument: String)] = [
        "nginx": ("nginx", "-t"), "haproxy": ("haproxy", "-c"), "sshd": ("ssh", "-t"), "httpd": ("httpd", "-t"),
        "apachectl": ("apache", "configtest"), "apache2ctl": ("apache", "configtest"),
        "postfix": ("postfix", "check"), "promtool": ("prometheus", "check"), "visudo": ("sudo", "-c"),
    ]

    /// Returns the beginning of the name of the service that a command tests, or `nil` if it is no such test.
    static func service(testedBy command: ArraySlice<ShellWord>) -> String? {
        guard let first = command.first else {
            return nil
        }
        let program = ShellCall.program(first.text)
        let arguments = command.dropFirst().lazy.map(\.text)
        if let test = self.known[program] {
            return arguments.contains(test.argument) ? test.service : nil
        }
        // Such as `named-checkzone` and `unbound-checkconf`; a plain `-check` is often a health check.
        if program.holds("-checkconf") || program.holds("-checkzone") || program.holds("-check-conf") {
            return String(program.prefix { $0 != "-" })
        }
        if program == "service", arguments.last == "configtest" {
            return arguments.first
        }
        return arguments.first == "validate" || arguments.first == "configtest" ? program : nil
    }
}
