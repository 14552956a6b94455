// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan

/// The keys of `kafka`, `kubernetes` and `endpoints`, which give probes their credentials.
extension KeyTable {
    static let kafka = KeyTable(
        "kafka",
        including: [.kafkaListener],
        [
            Key(
                "controllers",
                .table(.kafkaListener),
                "The settings of the controllers' listeners, if they differ from the brokers'. {} means plaintext."
            )
        ]
    )

    private static let kafkaListener = KeyTable(
        "kafka_listener",
        [
            Key("tls", .either(.flag, .table(.clientTLS)), "Whether probes use TLS, or the TLS settings."),
            Key("sasl", .table(.kafkaSASL), "The SASL login of probes."),
        ]
    )

    static let kafkaSASL = KeyTable(
        "kafka_sasl",
        including: [.clientTLS],
        [
            Key(
                "mechanism",
                .word(of: KafkaAccess.Login.Mechanism.self),
                required: true,
                "The SASL mechanism. SCRAM does not send the password."
            ),
            Key("user", .text, "The user name, for PLAIN and SCRAM."),
            Key(
                "password",
                .text,
                "That user's password: ${NAME}, ${file:PATH} or ${vault:PATH#KEY}. It is read for each probe."
            ),
            Key(
                "token_url",
                .text,
                "For OAUTHBEARER: the OAuth token endpoint, which accepts client credentials. The TLS keys apply to it."
            ),
            Key("client_id", .text, "The OAuth client's id."),
            Key("client_secret", .text, "The OAuth client's secret: ${NAME}, ${file:PATH} or ${vault:PATH#KEY}."),
            Key("scope", .text, "The OAuth scopes to request, separated by spaces."),
            Key("token_command", .command, "For OAUTHBEARER: a program that prints a token, with its arguments."),
            Key(
                "allow_unencrypted",
                .bool,
                default: false,
                "Accepts that PLAIN or OAUTHBEARER sends its secret to other machines without TLS."
            ),
        ],
        rules: [
            .exactlyOne([["user", "password"], ["token_url", "client_id", "client_secret"], ["token_command"]])
        ]
    )

    static let kubernetes = KeyTable(
        "kubernetes",
        including: [.clientTLS],
        [
            Key("in_cluster", .flag, default: false, "Whether to use the service account of Selfheal's own pod."),
            Key("kubeconfig", .path, "A kubeconfig file. It is read for each request."),
            Key("context", .text, "The kubeconfig's context. Defaults to its current one."),
            Key("url", .text, "The URL of the API server, such as https://10.96.0.1:443."),
            Key(
                "token",
                .text,
                "The token of a service account: ${NAME} or ${file:PATH}. It is read for each request."
            ),
        ],
        rules: [.atLeastOne(["in_cluster", "kubeconfig", "url"]), .key("context", needs: "kubeconfig")]
    )

    static let endpoint = KeyTable(
        "endpoint",
        including: [.clientTLS],
        [
            Key(
                "url",
                .text,
                required: true,
                "The URLs to which the entry applies. Scheme, host and port must be equal, and a path must be a prefix. The host * matches the 'host' of any node."
            ),
            Key("username", .text, "The user for basic authentication, or for etcd's login."),
            Key(
                "password",
                .text,
                "That user's password: ${NAME}, ${file:PATH} or ${vault:PATH#KEY}. It is read for each request."
            ),
            Key(
                "token",
                .text,
                "A bearer token: ${NAME}, ${file:PATH} or ${vault:PATH#KEY}. It is read for each request."
            ),
            Key(
                "proxy",
                .text,
                "An http://, https://, socks5:// or socks5h:// URL. Without it the connection is direct, even if http_proxy is set."
            ),
            Key("headers", .map(.text), "Further headers, such as Origin."),
        ]
    )
}
