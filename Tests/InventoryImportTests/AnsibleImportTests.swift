// Selfheal
// SPDX-License-Identifier: Apache-2.0

import InventoryImport
import RunPlan
import Testing

@Suite struct AnsibleImportTests {
    private static let ini = """
        [web]
        web[01:02].example.com tier=front
        edge:2222 ansible_host=10.0.0.9 ansible_user=root
        [db]
        db-[a:b] rack=r1
        [prod:children]
        web
        db
        [prod:vars]
        tier=any
        ansible_become=yes
        [all:vars]
        ansible_user=deploy
        tier=none
        """
    private static let yaml = """
        all:
          vars: { ansible_user: deploy, tier: none }
          children:
            prod:
              vars: { tier: any, ansible_become: yes }
              children:
                web:
                  hosts:
                    web[01:02].example.com: { tier: front }
                    edge: { ansible_host: 10.0.0.9, ansible_port: 2222, ansible_user: root }
                db:
                  hosts:
                    db-[a:b]:
                      rack: r1
        """

    @Test(arguments: [ini, yaml])
    func `groups become roles, and variables apply from all to the host`(source: String) throws {
        let imported = try Imported(source)
        #expect(imported.names == ["db-a", "db-b", "edge", "web01.example.com", "web02.example.com"])
        #expect(imported.omissions == [])
        let (web, edge, database) = (imported.nodes[3], imported.nodes[2], imported.nodes[1])
        #expect(web.roles == ["prod", "web"] && web.labels == ["tier": "front"] && web.ssh?.user == "deploy")
        #expect(edge.host == "10.0.0.9" && edge.ssh?.port == 2_222 && edge.ssh?.user == "root")
        #expect(database.labels == ["tier": "any"] && database.rack == "r1" && database.ssh?.become?.user == "root")
    }

    @Test(arguments: [ini, yaml])
    func `line endings, byte-order marks and comments change nothing`(source: String) throws {
        let clean = try Imported(source).text
        let variants = [
            source.replacing("\n", with: "\r\n"), source.replacing("\n", with: "\r"), "\u{FEFF}" + source,
            "# hosts\n\n" + source.replacing("\n", with: " \t# it's a comment\n\n"),
        ]
        for variant in variants {
            #expect(try Imported(variant).text == clean)
        }
        let utf16 = ("\u{FEFF}" + source).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        #expect(try Imported(bytes: utf16).text == clean)
    }

    @Test func `tabs, semicolon comments and empty groups change no node`() throws {
        let messy = "; old\n[spare]\n\t" + Self.ini.replacing(" ", with: "\t").replacing("\n", with: " ; note\n\t")
        let imported = try Imported(messy)
        #expect(try imported.text == Imported(Self.ini).text)
        #expect(imported.omissions.map(\.subject) == ["group 'spare'"])
    }

    @Test(arguments: [
        ("h[0:4:2]", ["h0", "h2", "h4"]), ("h[:1]", ["h0", "h1"]), ("[a:b][09:10]", ["a09", "a10", "b09", "b10"]),
        ("[2001:db8::1]:2222", ["2001-db8--1"]), ("10.0.0.[1:2]:22", ["10.0.0.1", "10.0.0.2"]),
    ])
    func `ranges are expanded`(pattern: String, names: [String]) throws {
        #expect(try Imported("[g]\n\(pattern)").names == names)
    }

    @Test(arguments: [
        "h[3:1]", "h[1:4000000000]", "h[1:3:0]", "h[1:3", "h:99999", "h x", "h a='b", "h ansible_host='{{ ip }}'",
        "h ansible_port=ssh", "-oProxyCommand",
    ])
    func `a host that cannot be converted is listed`(line: String) throws {
        let imported = try Imported("[g]\ngood\n\(line)")
        #expect(imported.names == ["good"] && imported.omittedLines == [3])
    }

    @Test(arguments: [
        "[g]\na\n[h\nb", "[g:hots]\na", "[a:children]\nb\n[b:children]\na", "#!/bin/sh\necho", "plugin: aws_ec2", "",
        "- hosts: all", "[g]\na[1:9000]\nb[1:9000]",
    ])
    func `a file that would be misread is refused`(source: String) {
        #expect(throws: ImportFailure.self) { try Imported(source) }
    }

    @Test(arguments: [
        "[g]\nh\nh ansible_password=hunter2", "[g]\nh\nh ansible_ssh_pass=a hunter2",
        "[g]\nh\nansible_password=hunter2",
        "h\n[all:vars]\ndb_pw=hunter2", "h\n[all:vars]\nurl=postgres://u:hunter2@db",
        "h\n[all:vars]\nx=hunter2hunter2hunter2", "h\n[all:vars]\nansible_become_pass: hunter2",
        "g:\n  hosts:\n    h: { db: { password: hunter2 } }",
        "g:\n  vars:\n    x: !vault |\n      $ANSIBLE_VAULT;1.1;AES256\n      hunter2\n  hosts: { h: }",
    ])
    func `a secret is listed without its value`(source: String) throws {
        let imported = try Imported(source)
        #expect(imported.omittedLines == [3])
        #expect(!"\(imported.text) \(imported.omissions)".contains("hunter2"))
    }

    @Test func `the settings file is refused in place of an inventory`() {
        let source = SourceText(path: "site/ansible.cfg", bytes: Array("[defaults]\ninventory = hosts".utf8))
        let failure = #expect(throws: ImportFailure.self) { try AnsibleInventory(source) }
        #expect(failure?.message.contains("import the inventory") == true)
    }

    @Test func `a YAML error does not quote a password`() {
        let failure = #expect(throws: ImportFailure.self) {
            try Imported("all:\n  vars:\n    ansible_password: *hunter2")
        }
        #expect(failure?.place.line == 3 && failure?.description.contains("hunter2") == false)
    }

    @Test func `a host with two services becomes two nodes`() throws {
        let imported = try Imported("[zookeeper]\nk1 zookeeper_id=3\n[kafka_broker]\nk1 broker_id=7\nk2 broker_id=7")
        #expect(imported.names == ["k1", "k1-zookeeper", "k2"])
        #expect(imported.nodes.map(\.id) == [7, 3, nil] && imported.omittedLines == [5])
        #expect(imported.nodes.map(\.roles) == [["kafka_broker"], ["zookeeper"], ["kafka_broker"]])
    }

    @Test func `group_vars override the inventory's group variables but not a host's`() throws {
        let imported = try Imported(Self.ini, groupVariables: ["all.yml": "tier: file", "gone.yml": "a: b"])
        #expect(try imported.node("edge").labels["tier"] == "file" && imported.nodes[3].labels["tier"] == "front")
        #expect(imported.omissions.map(\.place.path) == ["gone.yml", "hosts"])
        #expect(imported.omissions.last?.reason.contains("all.yml") == true)
    }

    @Test func `the JSON of ansible-inventory is read, with a jump host`() throws {
        let imported = try Imported(
            """
            {"_meta": {"hostvars": {"a": {"ansible_ssh_common_args": "-o ProxyJump=ops@gate:2200"}}},
             "all": {"children": ["ungrouped", "web"]}, "web": {"hosts": ["a", "b"]}}
            """
        )
        #expect(imported.nodes.map(\.roles) == [["web"], ["web"]] && imported.omissions == [])
        let jump = try #require(imported.node("a").ssh?.jumps?.first).access
        #expect(jump.address == "gate" && jump.port == 2_200 && jump.user == "ops")
    }
}
