// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KafkaSurvey
package import RunPlan
package import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration

/// The project that `selfheal init --kafka` writes.
///
/// One file describes the cluster, and can be replaced when that changes. The other has the values of the site.
package struct KafkaProject: Sendable {
    package static let sitePath = "selfheal.yaml"
    package static let clusterPath = "kafka.yaml"
    package static let knownHostsPath = "known_hosts"

    /// The files by their paths within the project.
    package let files: [(path: String, text: String)]
    /// The mode and the numbers of nodes.
    package let summary: String
    /// The state of the canary, and how to change it.
    package let canary: (state: String, advice: String)
    /// The values that the user must supply or confirm.
    package let tasks: [String]
    /// The values that the cluster did not tell, each with the reason.
    package let gaps: [String]
    /// The brokers, controllers and ZooKeeper servers.
    package let servers: [Node]

    /// Fails if the cluster's answers do not make a valid configuration.
    ///
    /// `user` is the caller's login, which becomes the first approver. Without `hosts`, the services and paths are guesses.
    package init(
        _ survey: ClusterSurvey,
        connectWorkers: [HostAndPort],
        user: String?,
        hosts: HostSurvey? = nil
    ) throws(ImportFailure) {
        let nodes = SurveyedNodes(survey, connectWorkers: connectWorkers)
        let cluster = ClusterFile(survey: survey, nodes: nodes).text
        let document = YAMLDocument.parse(SourceFile(path: Self.clusterPath, text: cluster), features: .configuration)
        let loaded = SelfhealConfiguration.load(document, environment: [:], baseDirectory: ".")
        if let error = loaded.diagnostics.first(where: { $0.severity == .error }) {
            throw ImportFailure(
                "the result is not a valid configuration: \(error.message.printable)",
                at: SourceLine(path: Self.clusterPath)
            )
        }
        self.servers = (loaded.configuration?.inventory.nodes ?? []).filter {
            RoleTraits.builtIn.contains(where: $0.has)
        }
        let settings = HostSettings(hosts, servers: self.servers, isKRaft: survey.isKRaft)
        let site = SiteFile(survey: survey, nodes: nodes, user: user, login: hosts?.login, hosts: settings)
        self.files = [(Self.sitePath, site.text), (Self.clusterPath, cluster)]
        self.summary = nodes.summary
        self.canary = Self.report(of: survey.canary)
        self.tasks = site.tasks
        self.gaps = nodes.gaps + settings.gaps
    }

    private static func report(of canary: ClusterSurvey.Canary) -> (state: String, advice: String) {
        let place = "'monitoring.monitors' in \(Self.clusterPath)"
        let turnOn = "turn it on, add kafka_canary to \(place)"
        switch canary {
        case .on(let topic, let createsTopic):
            let action = createsTopic ? "create the topic '\(topic)', and write to it" : "write to the topic '\(topic)'"
            return (
                "on; the daemon will \(action) through each broker. 'selfheal doctor' does the same once",
                "to turn it off, remove kafka_canary from \(place), or pass --no-canary to init"
            )
        case .declined: return ("off, because of --no-canary", "to \(turnOn)")
        case .off(let reason):
            return ("off: \(SurveyedNodes.line(reason))", "to \(turnOn), and try it with 'selfheal doctor'")
        }
    }

    /// Returns a list under a heading as comment lines, or nothing if it is empty.
    static func comment(_ heading: String, _ items: [String]) -> [String] {
        items.isEmpty ? [] : ["#", "# \(heading)"] + items.map { "# - \($0)" }
    }
}
