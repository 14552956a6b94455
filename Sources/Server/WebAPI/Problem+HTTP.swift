// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import HTTPService
import RunVocabulary

extension ControlFailure {
    package var httpStatus: Int {
        switch self.kind {
        case .invalid: 400
        case .forbidden: 403
        case .notFound: 404
        case .conflict: 409
        case .noDaemon, .unavailable: 503
        }
    }

    /// The reason with its remedy.
    package var detail: String {
        self.help.map { "\(self.text); \($0)" } ?? self.text
    }
}

extension Problem {
    static let contentType = "application/problem+json"
    static let titles: [Int: String] = [
        400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed",
        408: "Request Timeout",
        409: "Conflict", 413: "Content Too Large", 414: "URI Too Long", 415: "Unsupported Media Type",
        429: "Too Many Requests",
        503: "Service Unavailable",
    ]

    static func answer(_ status: Int, _ detail: String, headers: [HTTPHeader] = []) -> HTTPAnswer {
        let problem = Problem(
            type: "about:blank",
            title: self.titles[status] ?? "Error",
            status: status,
            detail: detail
        )
        return HTTPAnswer(status, json: problem, contentType: self.contentType, headers: headers)
    }
}

extension HTTPAnswer {
    init(
        _ status: Int,
        json value: some Encodable,
        contentType: String = "application/json",
        headers: [HTTPHeader] = []
    ) {
        // These types have no value that JSON cannot hold.
        let text = (try? JSONEncoding.encode(value))?.text ?? "null"
        self.init(status, text + "\n", contentType: contentType, headers: headers + Self.privateHeaders)
    }

    static let privateHeaders = [
        HTTPHeader("Cache-Control", "no-store"), HTTPHeader("X-Content-Type-Options", "nosniff"),
    ]
}
