// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import HTTPService

extension AccessRecorder {
    /// Returns a route of the API or the console whose requests are audited; a status of 400 or more is a refusal.
    ///
    /// `respond` adds the caller and the reason for a refusal to the record. The query, headers and body are left out, because they can
    /// contain secrets.
    package func auditedRoute(
        _ method: String,
        _ path: String,
        _ respond: @escaping @Sendable (HTTPRequest, inout AccessRecord) async -> HTTPAnswer
    ) -> HTTPRoute {
        HTTPRoute([method], path) { request in
            // Replaying a long run takes a while, and alerts share the server's thread.
            await withTaskExecutorPreference(globalConcurrentExecutor) {
                await self.answer(request, at: path, respond)
            }
        }
    }

    @concurrent private func answer(
        _ request: HTTPRequest,
        at route: String,
        _ respond: @Sendable (HTTPRequest, inout AccessRecord) async -> HTTPAnswer
    ) async -> HTTPAnswer {
        var access = AccessRecord(principal: nil, operation: "\(request.method) \(route)")
        (access.path, access.address) = (request.path, request.client.address)
        access.run = request.parameters["run"]
        access.isRead = request.method == "GET"
        return await self.recording(access) { access in
            let answer = await respond(request, &access)
            access.status = answer.status
            access.refusal = answer.status < 400 ? nil : access.refusal ?? "status \(answer.status)"
            return answer
        }
    }
}
