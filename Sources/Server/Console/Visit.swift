// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary
import WebAPI

/// One request to the console, with its caller and form.
struct Visit: Sendable {
    /// The cookie to which the sign-in form is bound, because it has no session yet.
    static let signInCookie = "selfheal_sign_in"
    /// The confirmations that a redirect can name, so that a link cannot put its own text on a page.
    private static let confirmations = [
        "approved": "Your approval is recorded.", "rejected": "Your denial is recorded.",
        "answered": "Your answer is recorded.",
        "started_before": "This confirmation had already started this run. Nothing new was started.",
        "retried_before": "This retry had already been started. Nothing new was started.",
        "acknowledged": "The remaining pages are cancelled.",
        "cancelled": "The run is being cancelled.", "settled": "The command is settled.",
        "cancelled_without_undo": "The run cannot be rolled back, and is being cancelled without an undo.",
        "paused_without_undo": "The run cannot be rolled back. It is paused, because a cancel would be unsafe now.",
    ]

    let request: HTTPRequest
    var principal = Principal.anonymous
    var form = Form()

    subscript(path name: String) -> String {
        self.request.parameters[name] ?? ""
    }

    subscript(query name: String) -> String? {
        self.request.query[name].flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns the text of a search box without surrounding blanks; a browser sends each of its spaces as a plus sign.
    subscript(search name: String) -> String? {
        self.queryForm[name]?.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    /// The query, read as a form.
    var queryForm: Form {
        (try? Form(Array(self.request.target.utf8.drop { $0 != UInt8(ascii: "?") }.dropFirst()))) ?? Form()
    }

    var isSignedIn: Bool {
        self.principal.authentication != .anonymous
    }

    /// The relative address of the overview.
    ///
    /// All links are relative, so they work at whichever address the user reached the daemon.
    private var root: String {
        let depth = self.request.path.utf8.count { $0 == UInt8(ascii: "/") } - 1
        return depth > 0 ? String(repeating: "../", count: depth) : "./"
    }

    // MARK: Cross-site request forgery

    /// Derives a form's token from a cookie that other sites cannot read.
    static func formToken(for cookie: String) -> String {
        ContentDigest(of: "form token for \(cookie)".utf8).hexadecimal
    }

    private var formToken: String? {
        self.request.cookie(self.isSignedIn ? Authenticator.sessionCookie : Self.signInCookie).map(Self.formToken)
    }

    /// Returns a digest of a text that only this session's pages can know.
    func seal(_ text: String) -> String {
        String(ContentDigest(of: "seal of \(text) for \(self.formToken ?? "")".utf8).hexadecimal.prefix(32))
    }

    /// Refuses a form that did not come from one of the console's pages.
    func requireOwnForm() throws(ControlFailure) {
        // Comparing digests keeps the time independent of the token.
        guard let token = self.formToken,
            ContentDigest(of: token.utf8) == ContentDigest(of: (self.form["token"] ?? "").utf8),
            self.request.header("sec-fetch-site") ?? "same-origin" == "same-origin"
        else {
            throw ControlFailure(
                .forbidden,
                "the form is out of date or came from another site; open the page again, with cookies allowed"
            )
        }
    }

    // MARK: Answers

    /// Renders a page.
    ///
    /// With `live`, the browser fetches that address after each change and updates the page's regions.
    func page(_ template: String, title: String, _ fields: Fields, live: String? = nil, status: Int = 200) -> HTTPAnswer
    {
        var fields = fields
        fields["root"] = self.root
        fields["pageTitle"] = title
        fields["clusterQuery"] = self[query: "cluster"].map { "?cluster=\($0.percentEncoded)" }
        fields["live"] = live.map { self.root + $0 }
        fields["user"] = self.isSignedIn ? self.principal.name.text : nil
        fields["initial"] = String(self.principal.name.text.prefix(1))
        let mayAudit = self.principal.may(.audit, on: nil)
        fields["auditing"] = Fields(lacking: mayAudit ? nil : Permission(.audit), for: self.principal)
        fields["token"] = fields["token"] ?? self.formToken
        fields["confirmation"] = self[query: "done"].flatMap { Self.confirmations[$0] }
        guard let content = Templates.render(template, fields) else {
            return HTTPAnswer(500, "the template '\(template)' is invalid\n")
        }
        fields["content"] = content
        return HTTPAnswer(
            status,
            Templates.render("layout", fields) ?? content,
            contentType: "text/html; charset=utf-8"
        )
    }

    /// Redirects to an address that is relative to the overview.
    func redirect(to address: String, cookies: [HTTPHeader] = []) -> HTTPAnswer {
        HTTPAnswer(303, "", headers: [HTTPHeader("Location", self.root + address)] + cookies)
    }
}
