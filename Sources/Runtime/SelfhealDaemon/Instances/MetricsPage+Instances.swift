// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Peers

/// The metrics of leadership and shared monitoring.
extension MetricsPage {
    static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    mutating func leader(_ isLeader: Bool) {
        self.one(
            "selfheal_leader",
            "gauge",
            "1 on the daemon that decides and acts, 0 on a follower.",
            isLeader ? 1 : 0
        )
    }

    mutating func sharedProbes(_ counts: SharedProbes.Counts) {
        self.byInstance("selfheal_instance_probes_total", "counter", "Completed health checks.", counts.probes)
        self.byInstance(
            "selfheal_instance_probe_failures_total",
            "counter",
            "Health checks that an instance did not complete.",
            counts.failures
        )
        self.byInstance(
            "selfheal_instance_sharing",
            "gauge",
            "1 if a live follower takes probes, 0 if it is excluded.",
            counts.isSharing.mapValues { $0 ? 1 : 0 }
        )
        self.begin("selfheal_probe_disagreement", "gauge", "1 while instances disagree about the node's health.")
        for node in counts.disputedNodes {
            self.sample("selfheal_probe_disagreement", [("node_id", node)], 1)
        }
    }

    /// Labels the samples with `instance_id`, because Prometheus sets `instance` to the address that it scrapes.
    private mutating func byInstance(_ name: String, _ type: String, _ help: String, _ values: [String: Int]) {
        self.begin(name, type, help)
        for (instance, value) in values.sorted(by: { $0.key < $1.key }) {
            self.sample(name, [("instance_id", instance)], Double(value))
        }
    }
}
