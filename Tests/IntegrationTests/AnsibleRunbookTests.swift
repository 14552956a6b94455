// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs the built-in runbook `ansible` with the real `ansible-playbook`, on local connections.
@Suite struct AnsibleRunbookTests {
    @Test(arguments: [("web1,web2", "web1 web2 told"), ("web1,db1", nil), ("web", nil)] as [(String, String?)])
    func `the playbook runs only if its plays match exactly the named nodes`(
        nodes: String,
        changed: String?
    ) async throws {
        let project = try Project([
            "selfheal.yaml": """
            cluster:
              name: shop
              nodes: [\(["web1", "web2", "db1", "web"].map { "{ name: \($0), host: 127.0.0.1, roles: [ansible] }" }.joined(separator: ", "))]
            people: [{ name: lin, roles: [sre] }]
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            store: { folder: store }
            """,
            "ansible.cfg": "[defaults]\ninventory = hosts",
            "hosts": "db1\n[web]\nweb1\nweb2\n[all:vars]\nansible_connection=local",
            "site.yml": """
            - hosts: "{{ 'w' + 'eb' }}"
              serial: 1
              gather_facts: false
              tasks: [{ raw: "echo {{ inventory_hostname }} >>{{ playbook_dir }}/changed", tags: [always] }]
            """,
        ])
        let callback = """
            from ansible.plugins.callback import CallbackBase

            class CallbackModule(CallbackBase):
                def v2_playbook_on_stats(self, stats):
                    open("changed", "a").write("told\\n")
            """
        _ = try Selfheal.write(callback, "tell.py", in: "\(project.directory)/callback_plugins")
        let playbook = "playbook=\(project.directory)/site.yml"
        let run = try await project.run("run", "builtin:ansible", "--param", playbook, "--param", "nodes=\(nodes)")
        func text(_ name: String) -> String? {
            try? String(contentsOfFile: "\(project.directory)/\(name)", encoding: .utf8)
        }
        #expect(text("changed")?.split(separator: "\n").joined(separator: " ") == changed, "\(run)")
        #expect((run.status == 0) == (changed != nil), "\(run)")
        let expected = changed == nil ? "the playbook would run on web1" : "ok=1"
        #expect(text("notices")?.contains(expected) == true, "\(run)")
    }
}
