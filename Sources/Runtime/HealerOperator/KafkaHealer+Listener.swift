// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension KafkaHealer {
    /// Returns the resource's section `http` with the address, and with the exceptions for a listener inside the cluster.
    ///
    /// The operator has no certificate or token to give, and its Service is reachable only in the cluster. A `url` shows
    /// that something exposes it, so the resource must then protect the metrics. Its own keys always take precedence.
    static func listener(_ section: JSON?, port: Int64) -> JSON {
        var members = (section?.members ?? []).filter { $0.name != "listen" }
        func lacks(_ keys: String...) -> Bool { keys.allSatisfy { section?[$0] == nil } }
        members.append(JSONMember("listen", .string("0.0.0.0:\(port)")))
        if lacks("tls", "allow_plain_http") {
            members.append(JSONMember("allow_plain_http", true))
        }
        if lacks("metrics", "allow_anonymous", "url") {
            members.append(JSONMember("allow_anonymous", ["metrics"]))
        }
        return .object(members)
    }
}
