// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables

/// Configuration keys that this version recognizes but does not support.
///
/// A file migrated from another tool gets a pointer to the equivalent setting. Most are errors, because users would
/// rely on their effect.
package enum UnsupportedKeys {
    package static let root: Set<String> = ["alerts", "dashboards"]

    /// The keys that describe other programs, which only get a warning.
    static let harmless: Set<String> = ["alerts", "dashboards", "metrics"]

    package static let monitoring: Set<String> = ["alert_thresholds", "metrics", "thresholds"]

    package static let security: Set<String> = [
        "access_control", "authentication", "authorization", "credentials", "encryption",
        "rate_limiting", "tls", "vault",
    ]

    /// The equivalent in Selfheal of each key.
    static let instead: [String: String] = [
        "access_control": "list the networks under 'security.network.access_control'",
        "alert_thresholds": "set thresholds in a monitor's 'healthy:'",
        "alerts": "define alerts in Prometheus, which can scrape /metrics on 'http: { listen: … }'",
        "audit": "the audit log is on by default, and its settings are under 'security.audit'",
        "authentication": "use 'selfheal token create', 'selfheal login-link' or 'security.oidc'",
        "concurrent_checks": "probes always run concurrently",
        "credentials":
            "give each credential where it is used, such as 'kafka.sasl' or 'ssh', as \"${NAME}\", \"${file:PATH}\" or "
            + "\"${vault:PATH#KEY}\"; the lifetime of cached ones is 'vault.cache_ttl'",
        "dashboards": "define dashboards in Grafana, from /metrics on 'http: { listen: … }'",
        "metrics": "metrics are served at /metrics on 'http: { listen: … }'",
        "rate_limiting": "limit requests with 'security.network.rate_limiting', and runs with 'watch: { limit: … }'",
        "thresholds": "set thresholds in a monitor's 'healthy:'",
        "tls": "set the listener's certificate under 'http.tls', and its protocol under 'security.network.tls'",
        "vault": "configure Vault in the top-level section 'vault', and refer to a secret as \"${vault:PATH#KEY}\"",
    ]

    /// Returns the table entries for unsupported keys.
    static func entries(_ names: Set<String>) -> [Key] {
        names.sorted().map { name in
            let response =
                self.harmless.contains(name) ? "It causes a warning." : "It is refused unless it has 'enabled: false'."
            return Key(name, .anything, "Not supported. \(response)")
        }
    }

    static func inside(_ section: String) -> Set<String> {
        switch section {
        case "monitoring": self.monitoring
        case "security": self.security
        default: []
        }
    }
}
