// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The kinds of source that can be imported.
package enum InventoryFormat: String, CaseIterable, Sendable {
    case ansible
    case sshConfig = "ssh-config"
    case kafka

    /// The message for a file in any other format.
    static let unknown =
        "the file is not an inventory in a known format; those are Ansible's INI, YAML and JSON, and OpenSSH's ssh_config"

    /// Determines the format of a file from its contents.
    package init(of source: SourceText) {
        self = !source.isYAML && SSHConfigFile.isOne(source) ? .sshConfig : .ansible
    }
}

extension ImportedInventory {
    /// Converts the brokers that a Kafka cluster lists.
    package init(brokers: [(id: Int, host: String, port: Int)], clusterID: String?, bootstrap: String) {
        self.init()
        let place = SourceLine(path: bootstrap)
        var names: Set<String> = []
        for broker in brokers.sorted(by: { $0.id < $1.id }) {
            let name = "kafka\(broker.id)"
            let node = ImportedNode(name: name, host: broker.host, list: .brokers, port: broker.port, id: broker.id)
            self.add(node, at: place, names: &names)
        }
        self.clusterID = clusterID
        self.omit(
            "ZooKeeper servers, KRaft controllers and brokers that are down",
            at: place,
            because: "a broker does not list them; add them manually"
        )
    }
}
