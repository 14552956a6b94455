// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The files that start stand-in brokers and controllers, and stand-ins for two of Kafka's scripts.
struct StandInConfiguration: Sendable {
    let layout: Layout
    let record: LabRecord
    /// See ``LabOptions/standInCommand``.
    let command: [String]

    func write() throws(LabError) {
        for host in self.record.brokers + self.record.dedicatedControllers {
            let isBroker = self.record.brokers.contains(host)
            let daemon = ServiceCommand.daemon(
                title: "The stand-in for the Kafka server \(host.name)",
                needs: [],
                command: self.command + self.arguments(for: host, isBroker: isBroker)
            )
            try Files.write(self.layout.host(host.name).daemon(isBroker ? .kafka : .kafkaController), daemon)
        }
        if self.record.kafka != nil {
            try Files.write("\(self.layout.serviceDirectory)/kafka-topics.sh", Self.topicsScript, mode: 0o700)
            try Files.write("\(self.layout.serviceDirectory)/kafka-configs.sh", self.configsScript, mode: 0o700)
        }
    }

    private func arguments(for host: LabRecord.Host, isBroker: Bool) -> [String] {
        let ports = self.record.ports
        let directory = self.layout.host(host.name)
        var arguments = [
            "--listen", "\(host.address):\(isBroker ? ports.broker : ports.controller)", "--id", "\(host.number)",
            "--cluster=\(self.record.clusterID)", "--hall", self.layout.brokerRegistry, "--min-isr",
            "\(self.record.setup.minISR)",
        ]
        arguments += self.record.brokers.flatMap { ["--broker", "\($0.number)=\($0.address):\(ports.broker)"] }
        arguments += self.record.controllers.flatMap { ["--voter", "\($0.number)=\($0.address):\(ports.controller)"] }
        arguments += self.record.members.flatMap { ["--zookeeper", "\($0.address):\(ports.client)"] }
        if isBroker, let setup = self.record.kafka {
            arguments += setup.logPaths.flatMap { ["--log-dir", "\(directory.directory)/\($0)"] }
        }
        return arguments + (self.record.controllers.contains(host) ? ["--metadata-dir", directory.metadata] : [])
    }

    private static let topicsScript = #"""
        #!/bin/sh
        # Lists the topics of the stand-in brokers.
        case " $* " in
            *' --list '*) printf 'orders\npayments\n' ;;
            *) echo "this stand-in supports only --list; start the lab with --kafka DIR for Kafka's own script" >&2; exit 2 ;;
        esac

        """#

    private var configsScript: String {
        #"""
        #!/bin/sh
        # Reads and sets a topic's retention.ms, which the running stand-in brokers apply.
        topic= action=
        while [ $# -gt 0 ]; do
            case $1 in
                --entity-name) topic=$2 ;;
                --describe) action=describe ;;
                --add-config) action=$2 ;;
                --delete-config) action="delete $2" ;;
            esac
            shift
        done
        case $topic in orders | payments) ;; *) echo "there is no topic '$topic'" >&2; exit 1 ;; esac
        file=\#(Shell.quote(self.layout.brokerRegistry))/$topic.retention
        case $action in
            describe) [ ! -f "$file" ] || echo "  retention.ms=$(cat "$file") sensitive=false" ;;
            retention.ms=*) echo "${action#*=}" >"$file" ;;
            'delete retention.ms') rm -f "$file" ;;
            *) echo "this stand-in supports only retention.ms; start the lab with --kafka DIR for Kafka's own script" >&2; exit 2 ;;
        esac

        """#
    }
}
