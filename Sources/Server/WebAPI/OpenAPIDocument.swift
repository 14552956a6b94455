// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Describes the routes in OpenAPI 3.1.
enum OpenAPIDocument {
    static func json(of routes: [APIRoute]) -> JSON {
        let paths = Dictionary(grouping: routes, by: \.path).sorted { $0.key < $1.key }.map { path, routes in
            JSONMember(
                WebAPI.prefix + path,
                .object(routes.map { JSONMember($0.method.lowercased(), self.operation($0)) })
            )
        }
        return [
            "openapi": "3.1.0",
            "info": [
                "title": "Selfheal", "version": "1",
                "description": "Times are Unix milliseconds. Errors follow RFC 9457.",
            ],
            "paths": .object(paths),
            "components": [
                "securitySchemes": ["token": ["type": "http", "scheme": "bearer"]],
                "schemas": ["Problem": TypeSchema.of(Problem.self)],
            ],
        ]
    }

    private static func operation(_ route: APIRoute) -> JSON {
        let problem = self.content(Problem.contentType, ["$ref": "#/components/schemas/Problem"])
        let responses = [
            JSONMember(
                "\(route.status)",
                [
                    "description": "Success.",
                    "content": self.content(route.contentType, route.result.map { TypeSchema.of($0) } ?? [:]),
                ]
            ),
            JSONMember("default", ["description": "A refusal or a failure.", "content": problem]),
        ]
        var members = [
            JSONMember("operationId", .string(route.name)), JSONMember("summary", .string(route.summary)),
            JSONMember("security", route.rule == .anyone ? [] : [["token": []]]),
            JSONMember("parameters", .array(self.parameters(of: route))), JSONMember("responses", .object(responses)),
        ]
        if case .permission(let action) = route.rule {
            members.append(JSONMember("x-permission", .string(action.rawValue)))
        }
        if let body = route.body {
            let schema = (TypeSchema.of(body).members ?? []) + [JSONMember("additionalProperties", false)]
            members.append(
                JSONMember(
                    "requestBody",
                    ["required": true, "content": self.content("application/json", .object(schema))]
                )
            )
        }
        return .object(members)
    }

    private static func content(_ type: String, _ schema: JSON) -> JSON {
        .object([JSONMember(type, ["schema": schema])])
    }

    private static func parameters(of route: APIRoute) -> [JSON] {
        let inPath = route.path.split(separator: "/").filter { $0.hasPrefix("{") }.map { part -> JSON in
            [
                "name": .string(String(part.dropFirst().dropLast())), "in": "path", "required": true,
                "schema": ["type": "string"],
            ]
        }
        return inPath
            + route.parameters.map { parameter -> JSON in
                [
                    "name": .string(parameter.name), "in": parameter.isHeader ? "header" : "query",
                    "description": .string(parameter.description),
                    "schema": ["type": parameter.isNumber ? "integer" : "string"],
                ]
            }
    }
}
