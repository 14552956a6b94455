// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Synchronization
import Testing

@testable import HostCommands

/// Tests the local shell with more input than a pipe holds.
@Suite struct LocalTransportTests {
    private func run(_ commandLine: String) async -> (status: Int32?, output: String) {
        let script = RemoteScript(commandLine: commandLine, standardInput: Array(repeating: 120, count: 4 << 20))
        let output = Mutex<[UInt8]>([])
        let result = await LocalTransport(environment: LocalEnvironment()).run(script, timeout: .seconds(60)) { bytes in
            output.withLock { $0 += bytes }
        }
        let status: Int32? = if case .exited(let status, _) = result { status } else { nil }
        return (status, String(decoding: output.withLock { $0 }, as: UTF8.self))
    }

    @Test func `a shell gets all of its input`() async {
        #expect(await self.run("wc -c") == (0, "\(4 << 20)\n"))
    }

    @Test func `a shell that stops reading its input does not crash the engine`() async {
        #expect(await self.run("exec <&-; echo closed; exit 3") == (3, "closed\n"))
    }
}
