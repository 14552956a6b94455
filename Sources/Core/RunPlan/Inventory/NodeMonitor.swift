// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One monitor of a node: a probe and a health rule.
package struct NodeMonitor: Hashable, Sendable, Codable {
    /// A name that is unique among the node's monitors.
    ///
    /// Empty for a node's implicit single monitor.
    package var name: String
    package var probe: ProbeSpecification
    /// The condition on `result` for the node to be up, or `nil` for the probe's default rule.
    package var healthy: Expression?
    /// The typed values that `healthy` reads from the probe's text.
    package var outputs: [StepOutput]?
    /// The number of bytes kept of each text, or `nil` for the default.
    package var maxOutput: Int?
    /// The probe interval, or `nil` for the configured default.
    package var every: Milliseconds?
    /// The probe timeout.
    package var timeout: Milliseconds?
    /// Whether the node can be up while this monitor's result is unknown.
    package var isOptional: Bool
    /// The symptoms that it reports, or `nil` if it reports health.
    package var symptoms: [Symptom]?

    package init(
        name: String = "",
        probe: ProbeSpecification,
        healthy: Expression? = nil,
        outputs: [StepOutput]? = nil,
        maxOutput: Int? = nil,
        every: Milliseconds? = nil,
        timeout: Milliseconds? = nil,
        isOptional: Bool = false
    ) {
        self.name = name
        self.probe = probe
        self.healthy = healthy
        self.outputs = outputs
        self.maxOutput = maxOutput
        self.every = every
        self.timeout = timeout
        self.isOptional = isOptional
    }

    /// Whether it judges the answer that the redirects of an HTTP probe lead to.
    package var followsRedirects: Bool {
        if case .http = self.probe { self.healthy == nil && self.symptoms == nil } else { false }
    }

    /// The display name: its own name, or else its probe kind.
    package var title: String {
        self.name.isEmpty ? self.probe.method : self.name
    }

    /// The longest time for which monitors share a result; a probe that is sent this long after a run is new.
    package static let sharingLimit = Milliseconds.seconds(10)

    /// Returns how long a monitor may be given another's result; it still gets a new one in every interval.
    package static func sharingTime(every interval: Milliseconds) -> Milliseconds {
        min(Milliseconds(interval.count / 2), Self.sharingLimit)
    }

    private enum CodingKeys: String, CodingKey {
        case name = "name"
        case probe = "probe"
        case healthy = "healthy"
        case outputs = "outputs"
        case maxOutput = "maxOutput"
        case every = "every"
        case timeout = "timeout"
        case isOptional = "isOptional"
        case symptoms = "symptoms"
    }
}

extension ProbeSpecification {
    /// The probe kind's name in metrics and messages.
    package var method: String {
        if case .tcp = self { "socket" } else { self.descriptor.name }
    }
}

extension Node {
    /// All monitors that decide the node's health.
    ///
    /// A node without any is not monitored.
    package var allMonitors: [NodeMonitor] {
        self.monitors ?? self.monitor.map { [NodeMonitor(probe: $0)] } ?? []
    }
}
