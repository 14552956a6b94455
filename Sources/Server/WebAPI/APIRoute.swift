// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
package import RunVocabulary

/// One operation of the API, from which its handler, its authorization and its OpenAPI description are derived.
package struct APIRoute: Sendable {
    /// The callers who may use a route.
    package enum Rule: Hashable, Sendable {
        case anyone
        case signedIn
        /// Callers with this action on some resource. The engine then checks the resource that the request names.
        case permission(Permission.Action)
    }

    /// A parameter in the query or in a header.
    struct Parameter: Sendable {
        let name: String
        let description: String
        var isNumber = false
        var isHeader = false
    }

    /// An authenticated request.
    struct Call: Sendable {
        let request: HTTPRequest
        let principal: Principal

        subscript(path name: String) -> String {
            self.request.parameters[name] ?? ""
        }

        func number(_ name: String) throws(ControlFailure) -> Int? {
            guard let text = self.request.query[name] else {
                return nil
            }
            guard let number = Int(text), number >= 0 else {
                throw ControlFailure(.invalid, "'\(name)' must be a whole number that is not negative")
            }
            return number
        }
    }

    package let method: String
    /// The path below ``WebAPI/prefix``.
    package let path: String
    package let rule: Rule
    let name: String
    let summary: String
    var parameters: [Parameter] = []
    var body: (any (Decodable & Sendable).Type)?
    var result: (any (Decodable & Sendable).Type)?
    var status = 200
    var contentType = "application/json"
    let handle: @Sendable (Call) async throws -> HTTPAnswer

    static func get<Result: Codable & Sendable>(
        _ path: String,
        _ name: String,
        _ summary: String,
        rule: Rule,
        parameters: [Parameter] = [],
        _ handle: @escaping @Sendable (Call) async throws -> Result
    ) -> APIRoute {
        APIRoute(
            method: "GET",
            path: path,
            rule: rule,
            name: name,
            summary: summary,
            parameters: parameters,
            result: Result.self
        ) {
            HTTPAnswer(200, json: try await handle($0))
        }
    }

    static func post<Body: Codable & Sendable, Result: Codable & Sendable>(
        _ path: String,
        _ name: String,
        _ summary: String,
        rule: Rule,
        parameters: [Parameter] = [],
        status: Int = 200,
        _ handle: @escaping @Sendable (Call, Body) async throws -> Result
    ) -> APIRoute {
        APIRoute(
            method: "POST",
            path: path,
            rule: rule,
            name: name,
            summary: summary,
            parameters: parameters,
            body: Body.self,
            result: Result.self,
            status: status
        ) {
            HTTPAnswer(status, json: try await handle($0, self.decode($0.request.body)))
        }
    }

    /// The limit on a request's JSON, which holds only a few short texts.
    private static let bodyLimits = JSONLimits(bytes: 64 << 10, depth: 8)

    /// Decodes a body, of which an empty one has no fields.
    ///
    /// An unknown field is refused, because a misspelled `cluster` would otherwise widen the request.
    private static func decode<Body: Decodable>(_ bytes: [UInt8]) throws(ControlFailure) -> Body {
        let json: JSON
        do throws(JSONError) {
            json = bytes.isEmpty ? .object([]) : try JSON(parsing: bytes, limits: self.bodyLimits)
        } catch {
            throw ControlFailure(.invalid, "the body is \(error.description)")
        }
        let known = (TypeSchema.of(Body.self)["properties"]?.members ?? []).map(\.name)
        if let unknown = json.members?.first(where: { !known.contains($0.name) }) {
            throw ControlFailure(
                .invalid,
                "the body has the unknown field '\(unknown.name.printable)'; available: \(known.joined(separator: ", "))"
            )
        }
        do {
            return try JSONDecoding.decode(from: json)
        } catch {
            throw ControlFailure(.invalid, "the body is invalid: \(JSONDecoding.message(for: error))")
        }
    }
}
