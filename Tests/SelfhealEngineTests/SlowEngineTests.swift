// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import ControlSocket
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import Synchronization
import Testing

/// Tests the messages that operators get when an engine responds slowly or not at all.
@Suite struct SlowEngineTests {
    private static let cancel = OperatorRequest.cancel(run: "run-1", because: "")

    /// Starts a server on the engine's control socket that responds when released.
    private func listen(in fixture: Fixture, until letGo: AsyncStream<Void>) async throws -> ControlServer {
        let engine = try Engine.open(fixture.configuration)
        await engine.close()
        let path = "\(fixture.configuration.storeDirectory)/\(ControlService.socketName)"
        let answer = try JSONEncoding.encode(OperatorAnswer.done("at last")).bytes
        return try ControlServer.start(path: path) { _, _ in
            for await _ in letGo {}
            return .single(answer)
        }
    }

    @Test func `a slow engine is reported once, and its response still counts`() async throws {
        let fixture = Fixture()
        let (stuck, letGo) = AsyncStream.makeStream(of: Void.self)
        let server = try await self.listen(in: fixture, until: stuck)
        let notified = Mutex<[String]>([])
        // The server responds only after the delay has been reported.
        let line = OperatorClient(
            configuration: fixture.configuration,
            timeLimit: .seconds(300),
            notice: .milliseconds(1)
        ) { text in
            notified.withLock { $0.append(text) }
            letGo.finish()
        }
        #expect(try await line.send(Self.cancel) == .done("at last"))
        let texts = notified.withLock { $0 }
        #expect(texts == ["the engine has not responded yet; waiting up to 300 seconds"])
        await server.stop()
    }

    @Test func `an unresponsive engine times out with advice`() async throws {
        let fixture = Fixture()
        let (stuck, letGo) = AsyncStream.makeStream(of: Void.self)
        let server = try await self.listen(in: fixture, until: stuck)
        let line = OperatorClient(
            configuration: fixture.configuration,
            timeLimit: .milliseconds(50),
            notice: .seconds(300)
        )
        let error = await #expect(throws: EngineError.self) {
            _ = try await line.send(Self.cancel)
        }
        #expect(error?.message.hasPrefix("the engine did not respond, ") == true, "\(error?.message ?? "")")
        #expect(error?.message.contains("continue its runs with 'selfheal resume'") == true)
        letGo.finish()
        await server.stop()
    }
}
