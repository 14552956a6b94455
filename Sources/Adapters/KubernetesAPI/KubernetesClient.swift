// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
package import RunPlan
package import RunVocabulary

/// Sends requests to the Kubernetes API.
package struct KubernetesClient: Sendable {
    /// A response with any status.
    package struct Reply: Sendable {
        package let status: Int
        package let json: JSON

        package var isSuccess: Bool { (200..<300).contains(self.status) }

        /// The server's explanation of an error, with its first cause.
        package var problem: String {
            let texts = [self.json["message"], self.json["details"]?["causes"]?[0]?["message"]]
            let text = texts.compactMap { $0?.stringValue }.joined(separator: " ")
            return "Kubernetes answered \(self.status): \(text.plainLine.prefix(500))"
        }

        /// Returns the body of a successful response.
        package func get() throws(KubernetesError) -> JSON {
            guard self.isSuccess else {
                throw KubernetesError(self.problem)
            }
            return self.json
        }
    }

    /// The reason that a watch ended.
    package enum WatchEnd: Sendable {
        case changed
        case timedOut
        /// The server no longer has the history since the given version, so the caller must list again.
        case expired
    }

    private static let timeout = Duration.seconds(10)
    private static let bodyLimit = 16 << 20
    private static let pageSize = 200
    private static let pageLimit = 100

    private let access: KubernetesAccess
    private let transfer: CurlTransfer
    private let secrets: ConfiguredSecrets

    package init(_ access: KubernetesAccess, transfer: CurlTransfer, secrets: ConfiguredSecrets = ConfiguredSecrets()) {
        self.access = access
        self.transfer = transfer
        self.secrets = secrets
    }

    package func send(
        _ method: String = "GET",
        _ path: String,
        body: JSON? = nil,
        as contentType: String = "application/json"
    ) async throws(KubernetesError) -> Reply {
        var request = HTTPRequest(method: method, url: "", body: body?.bytes, timeout: Self.timeout)
        request.headers = body == nil ? [] : [HTTPHeader("Content-Type", contentType)]
        request.responseLimit = Self.bodyLimit
        let response = try await self.perform(request, path: path)
        guard let json = try? JSON(parsing: response.body) else {
            throw KubernetesError("Kubernetes answered \(response.status) without JSON", mayHaveArrived: true)
        }
        return Reply(status: response.status, json: json)
    }

    /// Returns an object, or `nil` if it does not exist.
    package func object(at path: String) async throws(KubernetesError) -> JSON? {
        let reply = try await self.send("GET", path)
        guard reply.status != 404 || reply.json["reason"] != "NotFound" else {
            return .none
        }
        return try reply.get()
    }

    /// Returns all objects of a collection that have the selected labels, and the version to watch from.
    package func list(
        _ path: String,
        selector: String = ""
    ) async throws(KubernetesError) -> (items: [JSON], version: String) {
        var items: [JSON] = []
        var next = ""
        for _ in 0..<Self.pageLimit {
            let query =
                "labelSelector=\(WebURL.escaped(selector))&limit=\(Self.pageSize)&continue=\(WebURL.escaped(next))"
            let page = try await self.send("GET", "\(path)?\(query)").get()
            items += page["items"]?.arrayValue ?? []
            next = page["metadata"]?["continue"]?.stringValue ?? ""
            if next.isEmpty {
                return (items, page["metadata"]?["resourceVersion"]?.stringValue ?? "")
            }
        }
        throw KubernetesError("\(path) has more than \(Self.pageSize * Self.pageLimit) objects; narrow the selector")
    }

    /// Waits for the first change of a collection since a version.
    package func watch(
        _ path: String,
        selector: String = "",
        since version: String,
        seconds: Int
    ) async throws(KubernetesError) -> WatchEnd {
        // The start of the first event is enough, and reading no more ends the watch.
        let failure = Array(#"{"type":"ERROR""#.utf8)
        var request = HTTPRequest(url: "", timeout: .seconds(seconds) + Self.timeout, responseLimit: failure.count)
        request.truncatesResponse = true
        let query = "labelSelector=\(WebURL.escaped(selector))&resourceVersion=\(WebURL.escaped(version))"
        let response = try await self.perform(request, path: "\(path)?watch=1&timeoutSeconds=\(seconds)&\(query)")
        switch response.status {
        case 200: return response.body.isEmpty ? .timedOut : response.body == failure ? .expired : .changed
        case 410: return .expired
        default: throw KubernetesError("Kubernetes answered \(response.status) to a watch of \(path)")
        }
    }

    private func perform(_ request: HTTPRequest, path: String) async throws(KubernetesError) -> HTTPResponse {
        var request = request
        request.headers.append(HTTPHeader("Accept", "application/json"))
        try await KubernetesLogin(self.access, secrets: self.secrets).authorize(&request, path: path)
        do throws(TransferError) {
            return try await self.transfer.perform(request)
        } catch {
            throw KubernetesError(error.message, mayHaveArrived: error.requestMayHaveArrived)
        }
    }
}
