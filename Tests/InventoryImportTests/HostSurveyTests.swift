// Selfheal
// SPDX-License-Identifier: Apache-2.0

import InventoryImport
import KafkaSurvey
import RunPlan
import RunVocabulary
import Testing

/// The settings that `init --kafka` derives from the processes on the hosts.
struct HostSurveyTests {
    private static let usual = "pid=7 unit=broker.service main=yes user=kafka home=/home/kafka config=/etc/k bin=/k/bin"

    /// Returns the site's file for one broker per answer; a space in an answer stands for a line break.
    private static func site(_ answers: String..., sharingHost: Bool = false) throws -> String {
        let brokers = try answers.indices.map { index in
            let address = try #require(HostAndPort("h\(sharingHost ? 0 : index):909\(index)"))
            return ClusterSurvey.Server(
                id: index + 1,
                address: address,
                settings: ServerSettings(["log.dirs": "/data/logs"])
            )
        }
        let survey = ClusterSurvey(clusterID: "c", isKRaft: true, brokers: brokers)
        let servers = try KafkaProject(survey, connectWorkers: [], user: nil).servers
        var hosts = HostSurvey(login: SSHAccess(address: "", port: 22, user: "ops", hostKeys: [], identityFile: "/key"))
        for (node, answer) in zip(servers, answers) {
            hosts.processes[node.name] = ServerProcess.find(node, among: servers, in: answer.replacing(" ", with: "\n"))
        }
        return try KafkaProject(survey, connectWorkers: [], user: nil, hosts: hosts).files[0].text
    }

    @Test(arguments: [
        ("", "  kafka: { systemctl: broker, sudo: true }\n"), ("", "kafka_broker: { become: { user: kafka } }\n"),
        ("home=/data/logs/", #"{ user: kafka, receipts: "/var/lib/selfheal-kafka" }"#),
        ("config=/${HOME}\"", #"server_config: "/$${HOME}\"""#),
    ])
    func `a unit gives the service, the user and the paths`(more: String, expected: String) throws {
        #expect(try Self.site("\(Self.usual) \(more)").contains(expected))
    }

    @Test(arguments: [
        ("engine=podman engine_user=root", "{ podman: k, sudo: true }"),
        ("engine=docker engine_user=ops", "{ docker: k }"),
    ])
    func `a container needs sudo unless the login owns it, and no other user`(answer: String, entry: String) throws {
        let site = try Self.site("pid=7 user=kafka container=k \(answer)")
        #expect(site.contains("  kafka: \(entry)\n") && !site.contains("become"))
    }

    @Test(arguments: [
        ("", "no server process is visible"), ("pid=7 unit=cron.service", "not the main process of the unit 'cron'"),
        ("pid=7 unit=a}b.service main=yes", "no systemd unit"), ("\(usual) id=9", "no process could be matched"),
        ("\(usual) \(usual)", "no process could be matched"), ("pid=7 engine=docker", "may not ask docker"),
        ("pid=7 engine=podman container=k engine_user=eve", "belongs to 'eve'"),
        ("\(usual) engine=podman container=k engine_user=root", "manages its container"),
    ])
    func `a service that cannot be identified is a marked guess`(answer: String, reason: String) throws {
        let site = try Self.site(answer)
        #expect(
            site.contains(reason) && site.contains("  kafka: { systemctl: kafka, sudo: true }  # guess\n"),
            "\(site)"
        )
    }

    @Test func `servers on one host are distinguished only by their ids`() throws {
        let both = "\(Self.usual) id=1 \(Self.usual) id=2 unit=second.service config=/etc/2"
        let own =
            #"kafka2: { services: { kafka: { systemctl: second, sudo: true } }, labels: { server_config: "/etc/2" } }"#
        #expect(try Self.site(both, both, sharingHost: true).contains(own))
        #expect(try Self.site(Self.usual, Self.usual, sharingHost: true).contains("of kafka1, kafka2: no process"))
    }
}
