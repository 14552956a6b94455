// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SelfhealEngine

/// The output is that of Docker 20.10.
@Suite struct DockerErrorTests {
    private static let missing = """
        Error response from daemon: No such container: none
        Error: failed to start containers: none

        """

    @Test func `a failed start is explained by the line before the last`() {
        #expect(ServiceCommands.engineError(in: Self.missing) == "Error response from daemon: No such container: none")
    }

    @Test(arguments: [
        ("permission denied while trying to connect to the docker API at unix:///var/run/docker.sock", "'sudo: true'"),
        ("sudo-rs: interactive authentication is required", "sudoers line"),
        ("sudo: I'm sorry ops. I'm afraid I can't do that", "sudoers line"),
        ("Failed to stop web.service: Interactive authentication required.", "'sudo: true'"),
    ])
    func `the refusals of Docker 29, sudo-rs and polkit get their own advice`(line: String, advice: String) {
        #expect(ServiceCommands.refusal(in: line, line: line[...], isUnit: true)?.contains(advice) == true)
    }

    @Test func `only a denied socket is a refusal`() {
        let denied = """
            permission denied while trying to connect to the Docker daemon socket at unix:///var/run/docker.sock: \
            Post "http://%2Fvar%2Frun%2Fdocker.sock/v1.24/containers/web/stop": \
            dial unix /var/run/docker.sock: connect: permission denied
            """
        #expect(ServiceCommands.isDeniedByDocker(denied))
        #expect(!ServiceCommands.isDeniedByDocker(Self.missing))
    }

    @Test func `a long line of the log displaces the state, and a cut is marked`() {
        let state = "the service is not running (a command of its unit failed), and no stop request was seen"
        let error = "[emerg] cannot load certificate \(String(repeating: "x", count: 100)): No such file or directory"
        #expect(ServiceCommands.errorLine(state, log: "bad port") == "\(state); its log says: bad port")
        #expect(
            ServiceCommands.errorLine(state, log: "2027/01/05 04:03:17 \(error)") == "the service's log says: \(error)"
        )
        let cut = ServiceCommands.errorLine(state, log: error + error)
        #expect(cut.count == 200 && cut.hasSuffix("…"))
    }
}
