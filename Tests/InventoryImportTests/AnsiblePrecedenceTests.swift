// Selfheal
// SPDX-License-Identifier: Apache-2.0

import InventoryImport
import RunPlan
import Testing

/// The import chooses the values that Ansible passes to `ssh`; the ports here are those of ansible-core 2.14.
@Suite struct AnsiblePrecedenceTests {
    private static func inventory(_ text: String) throws -> ImportedInventory {
        try AnsibleInventory(SourceText(path: "hosts", bytes: Array(text.utf8))).converted()
    }

    @Test(
        arguments: [
            ("[a]\nh:1\n[b]\nh:2", 1, 4, 2), ("[a]\nh\n[b]\nh:2", nil, 4, 2),
            ("[a]\nh ansible_port=1\n[b]\nh ansible_port=2", 2, 2, 4),
            ("[a]\nh:1\n[a:vars]\nansible_ssh_port=2", 2, 2, 4),
            ("[a]\nh ansible_ssh_port=1\nh ansible_port=2", 1, 3, 2),
            ("[a]\nh\n[b]\nh\n[b:vars]\nansible_port=2\n[a:vars]\nansible_port=1", 2, 8, 6),
        ] as [(String, Int?, Int, Int)]
    )
    func `a conflict is settled as by Ansible, and reported with both lines`(
        text: String,
        port: Int?,
        loser: Int,
        winner: Int
    ) throws {
        let inventory = try Self.inventory(text)
        #expect(inventory.nodes.map(\.login.port) == [port])
        #expect(inventory.omissions.map(\.place.line) == [loser])
        #expect(inventory.omissions.first?.reason.contains("hosts:\(winner)") == true)
    }

    @Test(arguments: [
        "[a]\nh:2\n[b]\nh:2", "[a]\nh:2\n[b]\nh", "[a]\nh:2\n[a:vars]\nansible_port=1",
        "[a]\nh\n[a:vars]\nansible_port=2\n[all:vars]\nansible_port=1",
        "[a]\nh\n[p:children]\na\n[a:vars]\nansible_port=2\n[p:vars]\nansible_port=1",
        "[a]\nh\n[b]\nh\n[a:vars]\nansible_port=2\nansible_group_priority=5\n[b:vars]\nansible_port=1",
        "[a]\nh ansible_port='2'\n[b]\nh\n[a:vars]\nansible_port=3\n[b:vars]\nansible_port=1",
    ])
    func `an ordinary override is not reported`(text: String) throws {
        let inventory = try Self.inventory(text)
        #expect(inventory.nodes.map(\.login.port) == [2] && inventory.omissions == [])
    }

    @Test func `a conflict between labels is reported with both lines`() throws {
        let inventory = try Self.inventory("[a]\nh rack=r1\n[b]\nh rack=r2")
        #expect(inventory.nodes.map(\.rack) == ["r2"] && inventory.omissions.map(\.place.line) == [2])
        #expect(inventory.omissions.first?.reason.contains("hosts:4") == true)
    }

    @Test(arguments: [("a", "a.yml"), ("a.yml", "a.yaml"), ("a.yaml", "a.json")])
    func `only the first of a group's variable files counts`(first: String, second: String) throws {
        var inventory = try AnsibleInventory(SourceText(path: "hosts", bytes: Array("[a]\nh".utf8)))
        for (entry, text) in [(first, "ansible_user: u"), (second, "ansible_port: 2")] {
            let file = SourceText(path: entry, bytes: Array(text.utf8))
            inventory.add(variables: file, entry: entry, among: [first, second], in: .groups)
        }
        let imported = try inventory.converted()
        #expect(imported.nodes.map(\.login.user) == ["u"] && imported.nodes.map(\.login.port) == [nil])
        #expect(imported.omissions.map(\.place.path) == [second])
    }

    @Test(arguments: [
        "<?xml version=\"1.0\"?>\n<project>\n  <node name=\"web1\" hostname=\"10.0.0.1\"/>\n</project>",
        "web1:\n  nodename: web1\n  hostname: 10.0.0.1\n  tags: web", "name,address\nweb1,10.0.0.1\nweb2,10.0.0.2",
        "---\n- nodename: web1\n  hostname: 10.0.0.1", "127.0.0.1 localhost\n10.0.0.1 web1 web1.example.com",
        "[web.hosts]\nweb1 = { ansible_host = \"10.0.0.1\" }\n[web.vars]\ntier = \"front\"",
    ])
    func `another format gets one message that names the known ones`(text: String) {
        let failure = #expect(throws: ImportFailure.self) { try Self.inventory(text) }
        #expect(failure?.message.contains("Ansible's INI, YAML and JSON, and OpenSSH's ssh_config") == true)
    }
}
