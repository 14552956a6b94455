// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import Outbox
import RunPlan
internal import RunVocabulary

/// Sends text messages through Twilio or another HTTP gateway.
///
/// Providers have no idempotency key, so a notice whose response was lost can arrive twice.
struct SMSChannel: Channel {
    /// The length of three segments in the GSM alphabet.
    private static let textLimit = 459
    /// The room that the text keeps beside a long link.
    private static let minTextLength = 120

    private let configuration: ChannelConfiguration.SMS
    private let endpoint: HTTPEndpoint

    var audience: Audience { .phones(self.configuration.to) }

    init(
        _ configuration: ChannelConfiguration.SMS,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        var secrets: [Secret<String>] = []
        if case .gateway(_, let body) = configuration.provider {
            secrets = body.reveal().templateSecrets
        }
        self.configuration = configuration
        self.endpoint = try HTTPEndpoint(
            configuration.endpoint,
            ownHeaders: [],
            secrets: secrets,
            transfer: transfer,
            unixMilliseconds: unixMilliseconds
        )
    }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        let text = Self.text(of: NoticeSummary(notice))
        let recipients = try Recipients.of(notice, own: self.configuration.to, key: "to")
        let remark = try await Recipients.send(to: recipients, timeout: timeout) {
            (recipient, timeout) throws(ChannelFailure) in
            guard let number = ChannelConfiguration.SMS.phoneNumber(recipient) else {
                throw ChannelFailure(
                    message: "not an international phone number, such as +12025550143",
                    isRetriable: false
                )
            }
            try await self.send(text, to: number, timeout: timeout)
        }
        return (remark, nil)
    }

    private func send(_ text: String, to number: String, timeout: Duration) async throws(ChannelFailure) {
        let from = self.configuration.from ?? ""
        let failure: ChannelFailure?
        switch self.configuration.provider {
        case .twilio(let account):
            let sender = from.hasPrefix("MG") && from.utf8.count == 34 ? "MessagingServiceSid" : "From"
            let form = HTTPEndpoint.Payload.form([("To", number), (sender, from), ("Body", text)])
            failure = self.twilioFailure(
                try await self.endpoint.perform(form, path: Self.path(account), timeout: timeout)
            )
        case .gateway(let format, let template):
            let body = template.reveal().filled(with: ["to": number, "from": from, "text": text])
            let fields = (body.members ?? []).map { (name: $0.name, value: $0.value.stringValue ?? $0.value.text) }
            let payload: HTTPEndpoint.Payload =
                switch format {
                case .json: .json(body.bytes)
                case .form: .form(fields)
                case .query: .query(fields)
                }
            failure = self.endpoint.failure(try await self.endpoint.perform(payload, timeout: timeout))
        }
        if let failure { throw failure }
    }

    /// Tests Twilio's Auth Token by listing a message; an API key may lack the right to do so.
    func check(timeout: Duration) async -> ChannelCheck {
        guard case .twilio(let account) = self.configuration.provider,
            self.configuration.endpoint.credentials?.user == account
        else {
            return await self.endpoint.check(timeout: timeout)
        }
        do throws(ChannelFailure) {
            let response = try await self.endpoint.perform(
                .query([("PageSize", "1")]),
                path: Self.path(account),
                timeout: timeout
            )
            return self.twilioFailure(response).map { .failed($0.message) }
                ?? .passed("\(self.endpoint.origin) accepts the Auth Token; sender and recipients not checked")
        } catch {
            return .failed(error.message)
        }
    }

    private static func path(_ account: String) -> String {
        "2010-04-01/Accounts/\(account)/Messages.json"
    }

    private func twilioFailure(_ response: HTTPResponse) -> ChannelFailure? {
        guard let error = try? JSON(parsing: response.body), let code = error["code"]?.intValue else {
            return self.endpoint.failure(response)
        }
        var explained = response
        explained.body = Array((error["message"]?.stringValue ?? "").utf8)
        let remedy: String? =
            switch response.status {
            case 401, 404: "check 'account_sid' and 'auth_token'"
            case 400, 403: "check 'from' and the recipient, and see Twilio's error \(code)"
            default: nil
            }
        return self.endpoint.failure(explained, remedy: remedy)
    }

    /// Returns the headline and the start of the message, followed by the whole link or else the command to approve.
    private static func text(of summary: NoticeSummary) -> String {
        let end = (summary.link?.url ?? summary.commands.first?.defanged.shortened(to: 1_000)).map { "\n" + $0 } ?? ""
        let words = summary.line.split(whereSeparator: \.isWhitespace)
        return words.joined(separator: " ").defanged.shortened(
            to: max(self.minTextLength, self.textLimit - end.utf8.count)
        ) + end
    }

}
