// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlSocket
import Foundation
import Testing

@Suite struct ControlMisuseTests {
    /// Returns three clients that send a partial request or nothing.
    private static func halfOpen(_ path: String) throws -> [RawClient] {
        let silent = try RawClient(path)
        let header = try RawClient(path)
        header.send([0, 0])
        let body = try RawClient(path)
        body.send([0, 0, 0, 9, 0x7B])
        return [silent, header, body]
    }

    @Test func `half-open clients do not block others`() async throws {
        let place = try TemporarySocket()
        let server = try place.startEcho()
        let idle = try Self.halfOpen(place.path)
        let honest = try ControlClient.connect(path: place.path)
        #expect(try await honest.request([1], timeout: timeLimit) == [1])
        withExtendedLifetime(idle) {}
        await server.stop()
    }

    @Test func `clients that hang up straight after a request do not end the server`() async throws {
        let place = try TemporarySocket()
        var limits = ControlLimits.patient
        limits.connections = 500
        let server = try place.startEcho(limits: limits)
        let honest = try ControlClient.connect(path: place.path)
        for _ in 0..<500 {
            for _ in 0..<8 {
                try RawClient(place.path).send([0, 0, 0, 1, 0x7B])
            }
            #expect(try await honest.request([1], timeout: timeLimit) == [1])
        }
        await server.stop()
    }

    // No well-behaved client takes part, because on a busy machine it would exceed this limit too.
    @Test func `half-open clients are disconnected`() async throws {
        let place = try TemporarySocket()
        var limits = ControlLimits.patient
        limits.requestTime = .milliseconds(600)
        let server = try place.startEcho(limits: limits)
        for client in try Self.halfOpen(place.path) {
            #expect(await client.readToEnd().isEmpty)
        }
        await server.stop()
    }

    @Test(arguments: [[0xFF, 0xFF, 0xFF, 0xFF], [0, 0, 0, 0], [0, 0, 0, 1, 0x31, 0, 0, 0, 1, 0x32]] as [[UInt8]])
    func `a malformed request is refused and disconnected`(bytes: [UInt8]) async throws {
        let place = try TemporarySocket()
        let server = try place.startEcho()
        let client = try RawClient(place.path)
        client.send(bytes)
        let answer = await client.readToEnd()
        #expect(answer.first.map { $0 & 0x80 } == 0x80, "a refusal has the highest bit")
        #expect(answer.count > 4)
        await server.stop()
    }

    @Test func `a client that does not read is disconnected, and its producer is notified`() async throws {
        let place = try TemporarySocket()
        var limits = ControlLimits.patient
        limits.replyTime = .milliseconds(600)
        let (frames, producer) = AsyncStream.makeStream(of: [UInt8].self)
        let (ended, end) = AsyncStream.makeStream(of: Void.self)
        producer.onTermination = { _ in end.finish() }
        for _ in 0..<100 {
            producer.yield([UInt8](repeating: 0x61, count: 1 << 16))
        }
        let server = try place.start(limits: limits) { _, _ in .stream(frames) }
        let client = try RawClient(place.path)
        client.send([0, 0, 0, 1, 0x31])
        for await _ in ended {}
        // Keep the client alive to prove that the server closed the connection.
        withExtendedLifetime(client) {}
        await server.stop()
    }

    @Test func `a client that disconnects cancels its handler`() async throws {
        let place = try TemporarySocket()
        let (cancelled, continuation) = AsyncStream.makeStream(of: Void.self)
        let (started, start) = AsyncStream.makeStream(of: Void.self)
        let server = try place.start { _, _ in
            start.finish()
            await Self.untilCancelled()
            continuation.finish()
            return .single([1])
        }
        let client = try ControlClient.connect(path: place.path)
        async let answer: ControlError? = controlError { _ = try await client.request([1], timeout: timeLimit) }
        for await _ in started {}
        client.close()
        for await _ in cancelled {}
        #expect(await answer?.code == .engineGone)
        await server.stop()
    }

    @Test func `an engine that exits before responding gives a clear error`() async throws {
        let place = try TemporarySocket()
        let (started, start) = AsyncStream.makeStream(of: Void.self)
        let server = try place.start { _, _ in
            start.finish()
            await Self.untilCancelled()
            return .single([1])
        }
        let client = try ControlClient.connect(path: place.path)
        async let answer: ControlError? = controlError { _ = try await client.request([1], timeout: timeLimit) }
        for await _ in started {}
        await server.stop()
        let error = await answer
        #expect(error?.code == .engineGone)
        #expect(error?.message.contains(place.path) == true)
        let again = await controlError { _ = try await client.request([1], timeout: .seconds(1)) }
        #expect(again?.code == .engineGone)
    }

    @Test func `a slow response times out`() async throws {
        let place = try TemporarySocket()
        let server = try place.start { _, _ in
            await Self.untilCancelled()
            return .single([1])
        }
        let client = try ControlClient.connect(path: place.path)
        let error = await controlError { _ = try await client.request([1], timeout: .milliseconds(100)) }
        #expect(error?.code == .timedOut)
        await server.stop()
    }

    @Test func `a cancelled request reports cancellation`() async throws {
        let place = try TemporarySocket()
        let (started, start) = AsyncStream.makeStream(of: Void.self)
        let server = try place.start { _, _ in
            start.finish()
            await Self.untilCancelled()
            return .single([1])
        }
        let client = try ControlClient.connect(path: place.path)
        let request = Task { await controlError { _ = try await client.request([1], timeout: timeLimit) } }
        for await _ in started {}
        request.cancel()
        #expect(await request.value?.code == .cancelled)
        await server.stop()
    }

    private static func untilCancelled() async {
        let (never, continuation) = AsyncStream.makeStream(of: Void.self)
        for await _ in never {}
        withExtendedLifetime(continuation) {}
    }
}
