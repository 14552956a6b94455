// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
import Foundation
import TestSupport
import Testing

extension Site {
    /// A browser's cookie, and the token of its forms.
    package struct Visitor {
        package var cookie: String
        package var token: String

        package init(cookie: String = "", token: String = "") {
            self.cookie = cookie
            self.token = token
        }
    }

    package struct Page {
        package let status: Int
        package let html: String
        package let headers: [HTTPHeader]

        package init(status: Int, html: String, headers: [HTTPHeader]) {
            self.status = status
            self.html = html
            self.headers = headers
        }

        package func header(_ name: String) -> String {
            self.headers.first { $0.name.lowercased() == name }?.value ?? ""
        }

        /// Returns the value of a hidden field.
        package func field(_ name: String) -> String {
            String(
                self.html.components(separatedBy: "name=\"\(name)\" value=\"").dropFirst().first?.prefix { $0 != "\"" }
                    ?? ""
            )
        }

        package var cookie: String { String(self.header("set-cookie").prefix { $0 != ";" }) }
    }

    private static let client = CurlTransfer()

    package func loginLink(for person: String) async throws -> String {
        let created = try await self.project.run("login-link", "--for", person)
        try #require(created.status == 0, "\(created)")
        return created.output.trimmingCharacters(in: .newlines)
    }

    /// Opens a page of the console, or posts a form with the visitor's token.
    package func page(
        _ path: String,
        _ form: [String: String]? = nil,
        as visitor: Visitor,
        headers: [HTTPHeader] = []
    ) async throws -> Page {
        let body = form?.merging(["token": visitor.token]) { given, _ in given }
            .map { "\($0)=\($1.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? "")" }.joined(
                separator: "&"
            )
        let request = HTTPRequest(
            method: form == nil ? "GET" : "POST",
            url: self.address + path,
            headers: headers + (visitor.cookie.isEmpty ? [] : [HTTPHeader("Cookie", visitor.cookie)]),
            body: body.map { Array($0.utf8) },
            timeout: .seconds(120)
        )
        let response = try await Self.client.perform(request)
        return Page(
            status: response.status,
            html: String(decoding: response.body, as: UTF8.self),
            headers: response.headers
        )
    }

    /// Submits the form of a runbook, and opens the confirmation that it leads to.
    package func plan(_ runbook: String, _ form: [String: String] = [:], as visitor: Visitor) async throws -> Page {
        let location = try await self.page("/runbooks/\(runbook)/plan", form, as: visitor).header("location")
        return try await self.page(String(location.dropFirst("../..".count)), as: visitor)
    }

    /// Reloads a page until its HTML meets a condition.
    package func page(_ path: String, as visitor: Visitor, until isReady: (String) -> Bool) async throws -> Page {
        let end = ContinuousClock.now + Selfheal.timeLimit
        while true {
            let page = try await self.page(path, as: visitor)
            if isReady(page.html) {
                return page
            }
            try #require(ContinuousClock.now < end, "\(page.html)")
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Opens a new sign-in link without using it.
    package func openLink(for person: String) async throws -> (visitor: Visitor, form: [String: String]) {
        let code = try await self.loginLink(for: person).split(separator: "=").last ?? ""
        let page = try await self.page("/login?code=\(code)", as: Visitor())
        return (Visitor(cookie: page.cookie, token: page.field("token")), ["code": page.field("code")])
    }

    package func signIn(_ person: String) async throws -> Visitor {
        let (stranger, form) = try await self.openLink(for: person)
        var visitor = Visitor(cookie: try await self.page("/login", form, as: stranger).cookie)
        visitor.token = try await self.page("/runbooks", as: visitor).field("token")
        return visitor
    }
}
