// Selfheal
// SPDX-License-Identifier: Apache-2.0

import InventoryImport
import RunPlan
import Testing

/// Tests that an import keeps how a host is reached.
@Suite struct RouteImportTests {
    /// Returns the jump hosts and the node as `user@address:port`.
    private func route(to name: String, _ imported: Imported) throws -> String {
        let access = try #require(imported.node(name).ssh)
        let hops = (access.jumps ?? []).map(\.access) + [access]
        return hops.map { "\($0.user)@\($0.address):\($0.port)" }.joined(separator: " ")
    }

    @Test(arguments: [
        ("ssh -q -W %h:%p gate", "me@gate.example:22"),
        ("exec /usr/bin/ssh ops@gate -qW '[%h]:%p' -p2200", "ops@gate.example:2200"),
        ("ssh -l %r -o Port=23 gate nc -w 1 %h %p 2>/dev/null", "app@gate.example:23"),
        ("ssh %r@gate \"exec ncat %h %p\"", "app@gate.example:22"),
        ("ssh gate socat - TCP:%h:%p", "me@gate.example:22"),
        ("ssh -J outer -W %h:%p gate", "me@outer:22 me@gate.example:22"),
        ("ssh -o 'ProxyCommand ssh -W %%h:%%p outer' -W %h:%p gate", "me@outer:22 me@gate.example:22"),
    ])
    func `a ProxyCommand that jumps becomes a jump host`(command: String, jumps: String) throws {
        let imported = try Imported(
            "Host app\nUser app\nProxyCommand \(command)\nProxyJump ignored\nHost gate\nHostName gate.example"
        )
        #expect(try self.route(to: "app", imported) == "\(jumps) app@app:22")
        #expect(imported.omissions == [])
    }

    @Test(arguments: [
        "nc -X 5 -x proxy:1080 %h %p", "sshpass -p hunter2 ssh -W %h:%p gate", "ssh -W other:22 gate", "ssh -W %h:%p",
        "ssh gate nc -x proxy:1080 %h %p", "ssh -W %h:%p $GATE", "ssh -p hunter2 -W %h:%p gate",
    ])
    func `a host behind any other proxy is listed, and cannot be reached by mistake`(command: String) throws {
        let file = try Imported("Host app\nProxyCommand \(command)\nHost direct\nProxyCommand none")
        #expect(file.names == ["direct"] && file.omissions.count == 2)
        let inventory = try Imported("app ansible_ssh_common_args='-o ProxyCommand=\"\(command)\"'\ndirect")
        #expect(inventory.names == ["app", "direct"] && inventory.omissions.count == 1)
        #expect(try self.route(to: "app", inventory) == "me@unknown-route.invalid:22 me@app:22")
        #expect(!"\(file.omissions + inventory.omissions)".contains("hunter2"))
    }

    @Test func `the SSH arguments of Ansible give the route and the login`() throws {
        let imported = try Imported(
            """
            a ansible_ssh_extra_args='-p 2222 -l ignored -o Compression={{ unknown }}' ansible_user=deploy
            b ansible_ssh_args='-o ProxyJump=none -o User=first' ansible_user=ignored
            c ansible_ssh_common_args='-J {{ undefined }}'
            [all:vars]
            gate=gate.example
            ansible_ssh_common_args='-o ProxyCommand="ssh -i /keys/gate -W %h:%p ops@{{ gate }}"'
            """
        )
        #expect(try self.route(to: "a", imported) == "ops@gate.example:22 deploy@a:2222")
        #expect(try imported.node("a").ssh?.jumps?.first?.access.identityFile == "/keys/gate")
        #expect(try self.route(to: "b", imported) == "first@b:22")
        #expect(try self.route(to: "c", imported) == "me@unknown-route.invalid:22 me@c:22")
        #expect(imported.omissions.first?.subject == "SSH option 'Compression'")
    }

    @Test func `the settings of Ansible apply where no variable does`() throws {
        let settings = """
            [defaults]
            inventory = hosts
            remote_user = deployer ; for all hosts
            private_key_file: /keys/deploy
            forks = 20
            [privilege_escalation]
            become = True
            become_ask_pass = True
            [ssh_connection]
            ssh_args = -C -F ssh.cfg
            """
        let imported = try Imported(
            "10.0.0.1\nb ansible_user=own ansible_become=no",
            files: ["ansible.cfg": settings, "ssh.cfg": "Host 10.*\nProxyCommand ssh -W %h:%p ops@gate\nPort 23"]
        )
        #expect(try self.route(to: "10.0.0.1", imported) == "ops@gate:22 deployer@10.0.0.1:23")
        #expect(try self.route(to: "b", imported) == "own@b:22")
        #expect(imported.nodes.map(\.ssh?.become?.user) == ["root", nil])
        #expect(imported.nodes.allSatisfy { $0.ssh?.identityFile == "/keys/deploy" })
        #expect(imported.omissions.map(\.subject) == ["setting 'forks'", "setting 'become_ask_pass'"])
    }
}
