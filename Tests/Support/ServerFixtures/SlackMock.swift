// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import Foundation
package import RunVocabulary
import Synchronization

/// A stand-in for Slack's Web API and Socket Mode, which enforces their documented tokens, limits and errors.
///
/// It knows the channel `#ops` and every user whose id begins with `U`. The user `UBUSY` is rate-limited once.
package final class SlackMock: Sendable {
    package static let token = "xoxb-b0t"
    package static let appToken = "xapp-4pp"

    /// The script for one Socket Mode connection, numbered from zero.
    package typealias Session = @Sendable (_ socket: ScriptedConnection, _ number: Int) -> Void

    package struct Call: Sendable {
        package let method: String
        package let arguments: JSON
    }

    private final class Workspace: Sendable {
        let state = Mutex((port: UInt16(0), calls: [Call](), posts: Set<String>(), sockets: 0, wasBusy: false))
    }

    /// The private replies, as they arrive.
    package let replies: AsyncStream<JSON>
    private let workspace: Workspace
    private let server: ScriptedServer

    package var url: String { "http://127.0.0.1:\(self.server.port)/api" }
    /// The accepted calls.
    package var calls: [Call] { self.workspace.state.withLock { $0.calls } }

    package init(session: @escaping Session = { socket, _ in socket.waitUntilClosed() }) throws {
        let (replies, reply) = AsyncStream.makeStream(of: JSON.self)
        let workspace = Workspace()
        (self.replies, self.workspace) = (replies, workspace)
        self.server = try ScriptedServer { connection, _ in
            while let request = connection.request() {
                if request.head[0].hasPrefix("GET /link/?ticket=t1cket ") {
                    connection.acceptWebSocket(request)
                    let number = workspace.state.withLock { state in
                        state.sockets += 1
                        return state.sockets - 1
                    }
                    return session(connection, number)
                }
                let method = String(request.head[0].split(separator: " ")[1].dropFirst("/api/".count))
                let call = Call(method: method, arguments: (try? JSON(parsing: request.body)) ?? .null)
                guard let answer = Self.answer(call, request.header("authorization"), workspace) else {
                    connection.answer("429 Too Many Requests", headers: ["Retry-After: 7"])
                    continue
                }
                connection.answer("200 OK", body: answer.text)
                if method == "chat.postEphemeral", answer["ok"] == true {
                    reply.yield(call.arguments)
                }
            }
        }
        let port = self.server.port
        workspace.state.withLock { $0.port = port }
    }

    package func stop() {
        self.server.stop()
    }

    /// Returns `nil` for a rate limit.
    private static func answer(_ call: Call, _ authorization: String?, _ workspace: Workspace) -> JSON? {
        func error(_ code: JSON) -> JSON { ["ok": false, "error": code] }
        let isSocket = call.method == "apps.connections.open"
        guard authorization == "Bearer \(isSocket ? self.appToken : self.token)" else { return error("invalid_auth") }
        return workspace.state.withLock { state -> JSON? in
            var answer: JSON = ["ok": true]
            if isSocket {
                answer = ["ok": true, "url": .string("ws://127.0.0.1:\(state.port)/link/?ticket=t1cket")]
            } else if call.method.hasPrefix("chat.") {
                let target = call.arguments["channel"]?.stringValue ?? ""
                if target == "UBUSY", !state.wasBusy {
                    state.wasBusy = true
                    return nil
                }
                // Only chat.postMessage takes a name or a user in place of a conversation's id.
                let isPost = call.method == "chat.postMessage"
                let channel = !isPost ? target : target == "#ops" ? "C1" : target.hasPrefix("U") ? "D" + target : target
                guard channel == "C1" || channel.hasPrefix("DU") else { return error("channel_not_found") }
                guard (call.arguments["text"]?.stringValue?.count ?? 0) <= 4_000 else { return error("msg_too_long") }
                guard let blocks = call.arguments["blocks"]?.arrayValue, blocks.count <= 50,
                    blocks.allSatisfy(self.isValid)
                else {
                    return error("invalid_blocks")
                }
                if isPost {
                    let timestamp = "1700000000.\(state.posts.count + 100)"
                    state.posts.insert(channel + timestamp)
                    answer = ["ok": true, "channel": .string(channel), "ts": .string(timestamp)]
                } else if call.method == "chat.update",
                    !state.posts.contains(channel + (call.arguments["ts"]?.stringValue ?? ""))
                {
                    return error("message_not_found")
                }
            } else if call.method != "auth.test" {
                return error("unknown_method")
            }
            state.calls.append(call)
            return answer
        }
    }

    /// Whether a block or an element is within the limits of Block Kit.
    package static func isValid(_ block: JSON) -> Bool {
        func fits(_ text: JSON?, _ limit: Int) -> Bool { (1...limit).contains(text?.stringValue?.utf16.count ?? 0) }
        let elements = block["elements"]?.arrayValue ?? []
        return switch block["type"]?.stringValue {
        case "header": block["text"]?["type"] == "plain_text" && fits(block["text"]?["text"], 150)
        case "section": fits(block["text"]?["text"], 3_000)
        case "context": (1...10).contains(elements.count) && elements.allSatisfy { fits($0["text"], 3_000) }
        case "actions": (1...25).contains(elements.count) && elements.allSatisfy(self.isValid)
        case "button": fits(block["text"]?["text"], 75) && fits(block["value"], 2_000) && fits(block["action_id"], 255)
        default: false
        }
    }

    /// Returns the headers with which Slack signs a callback.
    package static func signature(of body: String, secret: String, at seconds: Int) -> [(name: String, value: String)] {
        let code = HMAC<SHA256>.authenticationCode(
            for: Data("v0:\(seconds):\(body)".utf8),
            using: SymmetricKey(data: Data(secret.utf8))
        )
        return [
            ("X-Slack-Request-Timestamp", "\(seconds)"),
            ("X-Slack-Signature", "v0=" + code.map { String(format: "%02x", $0) }.joined()),
        ]
    }
}

/// The server's side of a WebSocket.
extension ScriptedConnection {
    package func acceptWebSocket(_ request: Request) {
        let key = (request.header("sec-websocket-key") ?? "") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
        let accept = Data(Insecure.SHA1.hash(data: Data(key.utf8))).base64EncodedString()
        self.send(
            "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: \(accept)\r\n\r\n"
        )
    }

    /// Sends a frame of less than 64 KB; `first` holds the final bit and the opcode.
    package func send(frame text: String, first: UInt8 = 0x81) {
        let count = text.utf8.count
        let length: [UInt8] = count < 126 ? [UInt8(count)] : [126, UInt8(count >> 8), UInt8(count & 255)]
        self.send([first] + length + Array(text.utf8))
    }

    /// Returns the next short frame, or `nil` if the client has closed or did not mask it.
    package func frame() -> (opcode: UInt8, text: String)? {
        guard let head = self.bytes(2), (0x80..<0xFE).contains(head[1]), let mask = self.bytes(4),
            let data = self.bytes(Int(head[1] & 127))
        else {
            return nil
        }
        return (head[0] & 15, String(decoding: data.enumerated().map { $1 ^ mask[$0 % 4] }, as: UTF8.self))
    }
}
