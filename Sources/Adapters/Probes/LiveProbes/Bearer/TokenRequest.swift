// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import LocalPrograms
import ProbeKafka
import RunPlan
import RunVocabulary
import SystemIO

/// Obtains a new token from an OAuth endpoint or a program.
struct TokenRequest: Hashable, Sendable {
    private static let timeLimit = Duration.seconds(20)

    let source: RunPlan.KafkaAccess.TokenSource
    let client: String
    let secret: Secret<String>?
    var tls: TLSOptions?

    func send() async throws(KafkaTokenFailure) -> IssuedToken {
        let (text, origin) =
            switch self.source {
            case .endpoint(let url, let scope, let authorities): try await self.post(to: url, scope, authorities)
            case .program(let words): try await self.run(words)
            }
        return try IssuedToken(text, from: origin, now: SystemWallClock().now.milliseconds / 1_000)
    }

    /// Sends the client credentials grant of RFC 6749, section 4.4.
    private func post(
        to url: String,
        _ scope: String?,
        _ authorities: String?
    ) async throws(KafkaTokenFailure) -> (text: String, origin: String) {
        let secret = self.secret?.reveal() ?? ""
        let credentials = Base64.text(Array("\(WebURL.escaped(self.client)):\(WebURL.escaped(secret))".utf8))
        let form = "grant_type=client_credentials" + (scope.map { "&scope=\(WebURL.escaped($0))" } ?? "")
        let request = HTTPRequest(
            method: "POST",
            url: url,
            headers: [
                HTTPHeader("Authorization", "Basic \(credentials)"), HTTPHeader("Accept", "application/json"),
                HTTPHeader("Content-Type", "application/x-www-form-urlencoded"),
            ],
            body: Array(form.utf8),
            timeout: Self.timeLimit,
            responseLimit: IssuedToken.sizeLimit,
            tls: self.tls ?? TLSOptions(authorities: authorities)
        )
        // The request is shared by all runners of the process, so it cannot use the client of one of them.
        let transfer = CurlTransfer()
        let response: HTTPResponse
        do throws(TransferError) {
            response = try await transfer.perform(request)
            await transfer.shutdown()
        } catch {
            await transfer.shutdown()
            throw KafkaTokenFailure(error.message)
        }
        let json = try? JSON(parsing: response.body)
        guard response.status == 200, let json else {
            var reason = ["error", "error_description"].compactMap { json?[$0]?.stringValue }.joined(separator: ": ")
            for form in [credentials, secret, WebURL.escaped(secret)] where !form.isEmpty {
                reason.replace(form, with: "<secret>")
            }
            let detail = reason.isEmpty ? " and no token" : ": \(reason.plainLine.prefix(200))"
            throw KafkaTokenFailure("\(request.origin) answered with status \(response.status)\(detail)")
        }
        return (json.text, request.origin)
    }

    private func run(_ words: [String]) async throws(KafkaTokenFailure) -> (text: String, origin: String) {
        let origin = "the program '\(words.first ?? "")'"
        var program = LocalProgram(words, adding: [:])
        program.outputLimit = IssuedToken.sizeLimit
        let output: LocalProgram.Output
        do throws(LocalProgram.Failure) {
            output = try await program.run(within: Self.timeLimit)
        } catch {
            throw KafkaTokenFailure("\(origin) \(error.message)")
        }
        guard output.status == 0 else { throw KafkaTokenFailure("\(origin) \(output.summary)") }
        return (output.standardOutput, origin)
    }
}
