// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPTypes
import Hummingbird
import NIOCore

/// A path that the server answers, such as `/webhooks/{name}`.
package struct HTTPRoute: Sendable {
    package let path: String
    /// The allowed methods; any other is answered with 405.
    package let methods: [String]
    let handler: HTTPServer.Handler

    package init(_ methods: [String], _ path: String, handler: @escaping HTTPServer.Handler) {
        self.methods = methods
        self.path = path
        self.handler = handler
    }
}

/// Passes each request to its route with Hummingbird's router.
struct RouteTable: Sendable {
    private static let methods: [HTTPTypes.HTTPRequest.Method] = [
        .get, .head, .post, .put, .patch, .delete, .options, .trace, .connect,
    ]

    private let responder: RouterResponder<ClientContext>
    private let pacer: StreamPacer

    /// Builds the table; `fallback` answers the requests that match no route.
    init(_ routes: [HTTPRoute], hooks: HTTPHooks, pacer: StreamPacer, fallback: @escaping HTTPServer.Handler) {
        self.pacer = pacer
        let router = Router(context: ClientContext.self)
        router.add(middleware: Fallback(handler: fallback, hooks: hooks))
        for (path, routes) in Dictionary(grouping: routes, by: \.path) {
            for method in Self.methods {
                let handler =
                    routes.first { $0.methods.contains(method.rawValue) }?.handler
                    ?? Self.refusal(allowing: routes.flatMap(\.methods), hooks)
                router.on(RouterPath(path), method: method) { request, context in
                    try await request.answered(by: handler, hooks, context)
                }
            }
        }
        self.responder = router.buildResponder()
    }

    func respond(
        to request: Request,
        of client: HTTPClient,
        from source: ApplicationRequestContextSource
    ) async throws -> Response {
        var context = ClientContext(source: source)
        (context.client, context.pacer) = (client, self.pacer)
        return try await self.responder.respond(to: request, context: context)
    }

    private static func refusal(allowing methods: [String], _ hooks: HTTPHooks) -> HTTPServer.Handler {
        let allowed = methods.joined(separator: ", ")
        let answer = HTTPAnswer(405, "method not allowed; use \(allowed)\n", headers: [HTTPHeader("Allow", allowed)])
        return { request in
            hooks.refused(request, answer)
            return hooks.format(request, answer)
        }
    }

    private struct Fallback: RouterMiddleware {
        let handler: HTTPServer.Handler
        let hooks: HTTPHooks

        @concurrent func handle(
            _ request: Request,
            context: ClientContext,
            next: @concurrent (Request, ClientContext) async throws -> Response
        ) async throws -> Response {
            guard context.endpointPath == nil else {
                return try await next(request, context)
            }
            return try await request.answered(by: self.handler, self.hooks, context)
        }
    }
}

private struct ClientContext: RequestContext {
    var coreContext: CoreRequestContextStorage
    var client = HTTPClient()
    var pacer: StreamPacer?

    init(source: ApplicationRequestContextSource) {
        self.coreContext = CoreRequestContextStorage(source: source)
    }
}

extension Request {
    fileprivate func answered(
        by handler: HTTPServer.Handler,
        _ hooks: HTTPHooks,
        _ context: ClientContext
    ) async throws -> Response {
        // `ConnectionGuard` already holds the whole body, and has enforced its limit.
        let body = try await self.body.collect(upTo: .max)
        var request = HTTPRequest(
            method: self.method.rawValue,
            path: String((self.head.path ?? "/").prefix { $0 != "?" }),
            headers: self.headers.map { HTTPHeader($0.name.canonicalName, $0.value) },
            body: Array(body.readableBytesView)
        )
        request.client = context.client
        request.target = self.head.path ?? "/"
        // The library moves this header out of the list.
        request.headers += self.head.authority.map { [HTTPHeader("host", $0)] } ?? []
        for (name, value) in context.parameters {
            request.parameters[String(name)] = String(value)
        }
        for (name, value) in self.uri.queryParameters {
            request.query[String(name)] = String(value)
        }
        let answer = await hooks.middleware(request, handler)
        var response = Response(
            status: HTTPResponse.Status(code: answer.status),
            body: ResponseBody(byteBuffer: ByteBuffer(bytes: self.method == .head ? [] : answer.body))
        )
        response.headers[.contentType] = answer.contentType
        // The response to HEAD states the length of the body that it leaves out.
        response.headers[.contentLength] = String(answer.body.count)
        if let stream = answer.stream, self.method != .head {
            let parts = stream.map { [pacer = context.pacer] text in
                await pacer?.waitForTurn()
                return ByteBuffer(string: text)
            }
            response.body = ResponseBody(asyncSequence: parts)
            response.headers[.contentLength] = nil
        }
        for header in answer.headers {
            // The answer to a forwarded HEAD request brings its own length.
            if HTTPField.Name(header.name) == .contentLength {
                response.headers[.contentLength] = header.value
            } else if let name = HTTPField.Name(header.name) {
                response.headers.append(HTTPField(name: name, value: header.value))
            }
        }
        return response
    }
}
