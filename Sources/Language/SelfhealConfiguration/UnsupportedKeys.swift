// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Keys that a configuration may have and that this version does nothing with.
///
/// They are known, so that a file brought along from another tool is told where their meaning is to be had. Most promise something that
/// somebody would rely on, and are refused.
package enum UnsupportedKeys {
    package static let root: Set<String> = [
        "alerts", "dashboards", "disaster_recovery", "high_availability", "plugins",
    ]

    /// What speaks of other programs, and is only warned about.
    static let harmless: Set<String> = ["alerts", "coordination_service", "dashboards", "metrics"]

    package static let monitoring: Set<String> = ["alert_thresholds", "metrics", "thresholds"]

    package static let notifications: Set<String> = ["escalation"]

    package static let security: Set<String> = [
        "access_control", "audit", "authentication", "authorization", "credentials", "encryption", "network",
        "rate_limiting", "rbac", "tls", "vault",
    ]

    /// Where what a key means in other tools is to be had here.
    static let instead: [String: String] = [
        "access_control": "a firewall decides who can connect to where 'http: { listen: … }' says",
        "alert_thresholds": "a monitor's 'healthy:' says what is too much",
        "alerts": "they belong to Prometheus, which scrapes /metrics of 'http: { listen: … }'",
        "audit": "every run and every answer is in the journal, which 'selfheal show' tells",
        "concurrent_checks": "looks are always made side by side",
        "coordination_service": "the lock of a failover is taken by the site's own program 'lock', which knows where",
        "dashboards": "they belong to Grafana, and draw what /metrics of 'http: { listen: … }' has",
        "disaster_recovery":
            "failing over is a runbook (runbooks/multi_dc_failover.yaml), and the store's folder is what to copy",
        "escalation": "a runbook says who is asked and told next: 'approve' with a timeout, 'notify'",
        "high_availability": "one daemon has the store, and what starts it again takes its runs up",
        "metrics": "they are at /metrics of 'http: { listen: … }'",
        "network": "a firewall decides who can connect, and each channel says how it is encrypted: 'tls', 'ca_file'",
        "plugins": "nothing is loaded into the daemon; what others measure comes in as an alert, by 'http:'",
        "rate_limiting": "'watch: { limit: … }' bounds what may start",
        "rbac": "'people:' says who has which role",
        "thresholds": "a monitor's 'healthy:' says what is too much",
        "vault": "a secret comes from the environment or a file: \"${NAME}\", \"${file:PATH}\"",
    ]

    static func inside(_ section: String) -> Set<String> {
        switch section {
        case "monitoring": self.monitoring
        case "notifications": self.notifications
        case "security": self.security
        default: []
        }
    }
}
