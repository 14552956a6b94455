// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import RunVocabulary
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine

extension SelfhealConfiguration {
    /// The configuration with an HTTP server on a free loopback port.
    var withConsole: SelfhealConfiguration {
        var configuration = self
        configuration.http = HTTPSettings(address: "127.0.0.1", port: 0)
        return configuration
    }
}

extension DemoDaemon {
    /// Waits until the daemon listens, and prints a link that signs the user in to its console.
    func printSignInLink() async throws {
        let port = try await self.next("listening").subject.first { $0.name == "port" }?.value.intValue ?? 0
        let user = self.control.engine.configuration.localPrincipal
        if case .credential(let link, _) = try await self.control.perform(.loginLink(person: nil), as: user) {
            Terminal.printMessage(
                "Follow and approve the run in the console: \(link.reveal().replacing(":0/", with: ":\(port)/"))"
            )
        }
    }
}
