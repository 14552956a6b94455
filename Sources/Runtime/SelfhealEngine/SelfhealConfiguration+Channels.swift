// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
package import Notifications
import RunVocabulary
package import SelfhealConfiguration
import SystemIO

extension SelfhealConfiguration {
    /// The channels of the configuration, ready to deliver.
    func directory(over transfer: CurlTransfer) throws(EngineError) -> ChannelDirectory {
        var channels: [String: ChannelConfiguration] = [:]
        for channel in self.channels {
            channels[channel.name] = ChannelConfiguration(channel.kind)
        }
        do {
            return try ChannelDirectory(channels, transfer: transfer) { SystemWallClock().now.milliseconds }
        } catch {
            let problems = error.problems.map { "channel '\($0.channel)': \($0.message)" }
            throw EngineError(problems.joined(separator: "\n"))
        }
    }

    /// Tests each channel without sending a message; a channel whose settings are invalid fails.
    package func checkChannels(timeout: Duration) async -> [String: ChannelCheck] {
        let transfer = CurlTransfer()
        var valid: [String: ChannelConfiguration] = [:]
        for channel in self.channels {
            valid[channel.name] = ChannelConfiguration(channel.kind)
        }
        var checks: [String: ChannelCheck] = [:]
        while !valid.isEmpty {
            do {
                let directory = try ChannelDirectory(valid, transfer: transfer) { SystemWallClock().now.milliseconds }
                checks.merge(await directory.check(timeout: timeout)) { $1 }
                valid = [:]
            } catch {
                for problem in error.problems {
                    (checks[problem.channel], valid[problem.channel]) = (.failed(problem.message), nil)
                }
            }
        }
        await transfer.shutdown()
        return checks
    }
}

extension ChannelConfiguration.Webhook {
    fileprivate init(_ webhook: Channel.Webhook) {
        self.init(
            url: webhook.url,
            headers: webhook.headers.map { ($0.name, $0.value) },
            signingKey: webhook.signingKey,
            trustedAuthorities: webhook.trustedAuthorities,
            credentials: webhook.credentials.map { MailEnvelope.Credentials(user: $0.user, password: $0.password) },
            proxy: webhook.proxy
        )
    }
}

extension ChannelConfiguration {
    fileprivate init(_ kind: Channel.Kind) {
        switch kind {
        case .smtp(let mail):
            self = .smtp(
                SMTP(
                    server: mail.server,
                    requireTLS: MailEnvelope.TLSRequirement(mail.encryption),
                    credentials: mail.credentials.map {
                        MailEnvelope.Credentials(user: $0.user, password: $0.password)
                    },
                    from: mail.from,
                    to: mail.to,
                    trustedAuthorities: mail.trustedAuthorities,
                    hello: mail.hello,
                    proxy: mail.proxy
                )
            )
        case .webhook(let webhook): self = .webhook(Webhook(webhook))
        case .slack(let webhook): self = .slack(Webhook(webhook))
        case .file(let path): self = .file(path: path.absolutePath)
        case .console: self = .file(path: "/dev/stderr")
        }
    }
}

extension MailEnvelope.TLSRequirement {
    fileprivate init(_ encryption: Channel.Mail.Encryption) {
        switch encryption {
        case .required: self = .required
        case .opportunistic: self = .opportunistic
        case .never: self = .never
        }
    }
}
