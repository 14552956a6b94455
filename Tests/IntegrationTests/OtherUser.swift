// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures

/// A unix user as whom a test that runs as root can start `selfheal`.
struct OtherUser {
    /// The group that stands for `store.group`.
    static let group = "nogroup"
    static let member = OtherUser(name: "nobody", groups: "--groups=\(group)")
    static let secondMember = OtherUser(name: "daemon", groups: "--groups=\(group)")
    static let outsider = OtherUser(name: "bin", groups: "--clear-groups")

    let name: String
    private let groups: String

    /// Starts the program through a descriptor, because the user may not be able to enter the build directory.
    func start(_ words: [String]) throws -> Running {
        let script = """
            exec 3<"$0" && cd / && exec setpriv --reuid=\(self.name) --regid="$(id -g \(self.name))" \(self.groups) \
            /proc/self/fd/3 "$@"
            """
        return try Running(["-c", script, Selfheal.path] + words, program: "/bin/sh")
    }

    func run(_ words: String..., in project: Project) async throws -> Selfheal.Outcome {
        try await self.start(project.arguments(words)).end()
    }
}
