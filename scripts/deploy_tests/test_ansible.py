"""Runs the runbook ansible with the real Ansible, on an inventory of local hosts."""

from .support import ROOT, RunbookCase

INVENTORY = """
[brokers]
kafka1
kafka2
[kafka3]
other1
other2
[all:vars]
ansible_connection=local
ansible_python_interpreter=/usr/bin/python3
"""
PLAYBOOK = """
- hosts: all
  gather_facts: false
  tasks:
    - fail:
      when: inventory_hostname == 'kafka2'
    - raw: echo {{ inventory_hostname }} {{ selfheal_run }} >>'{{ playbook_dir }}/ledger'
"""


class AnsibleTests(RunbookCase):
    runbook = "ansible"

    def setUp(self) -> None:
        super().setUp()
        self.playbook = self.write("my plays/heal.yml", PLAYBOOK)
        self.write("my plays/hosts.ini", INVENTORY)
        self.write("my plays/ansible.cfg", f"[defaults]\nhome={self.directory}\ninventory=hosts.ini\n")
        self.configure(defaults={"ansible": {"playbook": str(self.playbook)}})

    def test_the_playbook_runs_only_on_the_named_node(self) -> None:
        self.end(self.begin("nodes=kafka1"), "succeeded", "succeeded on kafka1", "ok=1")
        self.assertRegex(self.read("my plays/ledger"), r"\Akafka1 \d{8}-\S+\n\Z")

    def test_a_failure_is_reported_for_each_host(self) -> None:
        self.end(self.begin("nodes=kafka1,kafka2"), "failed")
        self.assertRegex(self.read("notices.jsonl"), r"kafka1 +: ok=1 .*failed=0 .*kafka2 +: ok=0 .*failed=1")

    def test_a_name_that_is_a_group_is_refused(self) -> None:
        self.end(self.begin("nodes=kafka3"), "escalated", "would run on other1,other2")
        self.assertEqual(self.read("my plays/ledger"), "")

    def test_a_playbook_for_other_hosts_is_refused(self) -> None:
        self.playbook.write_text(PLAYBOOK.replace("hosts: all", "hosts: kafka3"))
        self.end(self.begin("nodes=kafka1"), "escalated", "would run on no host")

    def test_it_can_be_watched_with_a_default_playbook(self) -> None:
        self.configure(
            defaults={"ansible": {"playbook": str(self.playbook)}},
            watch={
                "runbooks": [str(ROOT / "runbooks/ansible.yaml")],
                "channels": ["oncall"],
                "ask": {"from": ["role:sre"]},
            },
        )
        self.selfheal("config", "check")

    def test_verify_proves_every_property(self) -> None:
        self.verify("--param=playbook=/heal.yml", "--param=nodes=kafka1")
