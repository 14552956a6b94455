// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import ControlSocket
import RunVocabulary

/// Serves a ``ControlAPI`` on a Unix socket.
package struct SocketAPI: Sendable {
    private let api: any ControlAPI
    private let principal: Principal

    package init(_ api: any ControlAPI, as principal: Principal) {
        self.api = api
        self.principal = principal
    }

    /// Decodes a request by its first key, and encodes the result.
    package func reply(to bytes: [UInt8]) async -> ControlReply {
        do {
            let body = try JSON(parsing: bytes)
            switch body.members?.first?.name {
            case "carryOut", "exec":
                switch try JSONDecoding.decode(from: body) as StartRunRequest {
                case .carryOut(let order): return Self.reply(await self.api.start(order, as: self.principal))
                case .exec(let order): return Self.reply(await self.api.exec(order, as: self.principal))
                }
            case "read":
                return await self.read((try JSONDecoding.decode(from: body) as ReadMessage).read)
            case "logLines", "isFollowing":
                return self.log(try JSONDecoding.decode(from: body))
            case "freeze", "unfreeze", "unfreezeCluster", "why", "status", "closeProblem", "maintenance", "debug":
                let request: DaemonRequest = try JSONDecoding.decode(from: body)
                return Self.reply(try await OperatorAnswer { try await self.api.perform(request, as: self.principal) })
            case "createToken", "listTokens", "revokeToken", "loginLink":
                let request: CredentialRequest = try JSONDecoding.decode(from: body)
                return Self.reply(try await OperatorAnswer { try await self.api.perform(request, as: self.principal) })
            default:
                let request: OperatorRequest = try JSONDecoding.decode(from: body)
                return Self.reply(try await OperatorAnswer { try await self.api.perform(request, as: self.principal) })
            }
        } catch {
            return Self.reply(.refused("the engine cannot read the request; it may be another version of selfheal"))
        }
    }

    private func read(_ request: ReadRequest) async -> ControlReply {
        var answer = OperatorAnswer.done("")
        do {
            answer.document = try await self.api.read(request, as: self.principal)
        } catch {
            answer = .refused(error.text)
            answer.failure = error
        }
        return Self.reply(answer)
    }

    private static func reply(_ progress: AsyncStream<RunProgress>) -> ControlReply {
        // The stream ends at an event that cannot be encoded, because the client could not follow the run without it.
        .stream(progress.mapped { try? JSONEncoding.encode($0).bytes })
    }

    private func log(_ request: LogRequest) -> ControlReply {
        do {
            return .stream(try self.api.log(request, as: self.principal).mapped { Array($0.utf8) })
        } catch {
            // Log lines are JSON objects, so the client recognizes a JSON string as a refusal.
            return .single(JSON.string(error.text).bytes)
        }
    }

    private static func reply(_ answer: OperatorAnswer) -> ControlReply {
        .single((try? JSONEncoding.encode(answer).bytes) ?? [])
    }
}

extension AsyncStream where Element: Sendable {
    /// Converts each element when it is read, without another buffer; `nil` ends the stream.
    package func mapped<Result: Sendable>(_ convert: @escaping @Sendable (Element) -> Result?) -> AsyncStream<Result> {
        AsyncStream<Result> { () async -> Result? in
            for await element in self {
                return convert(element)
            }
            return nil
        }
    }
}
