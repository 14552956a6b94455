"""A project's script gives the same result through Selfheal as from a shell."""

from deploy_tests.support import wait_until

from .support import HostCase

BASH = "#!/bin/bash\nset -eu\n"
HERE = '"$(dirname "$0")"'
NEIGHBOURS = {
    "common.sh": 'log() { echo "${0##*/}: $*"; }\n',
    "helper": '#!/bin/sh\necho "helped $1"\n',
    "units.py": "KB = 1024\n",
    "../etc/keep list": "it's 100% \\n\r\n",
}
# Each runs with the same arguments and input, and leaves its result in the working directory.
CRON = {
    "watchdog.sh": BASH + "pgrep -f worker.jar >found || echo started >out\n",
    "reap.sh": BASH + "pkill -f stale-export || echo none >out\n",
    "single.sh": BASH + 'pgrep -fc single.sh >out\npgrep -xc "${0##*/}" >>out\n',
    "options.sh": BASH + 'getopts k: flag\nshift 2\nprintf "[%s]" "$flag" "$OPTARG" "$@" >out\n',
    "backup.sh": BASH + f". {HERE}/common.sh\ncp {HERE}/../etc/keep* list\ntar c list | tar t >out\nlog ok >>out\n",
    "nightly": f'set -e\n{HERE}/helper "$2" >out\n',
    "usage.py": "#!/usr/bin/env python3\nimport sys, units\n"
    "open('out', 'w').write(f'${{HOME}} {units.KB} {sys.argv[1:]}')\n",
    "locked.sh": BASH + '[ "${LOCKED-}" ] || LOCKED=1 exec flock -n lock "$0" "$@"\necho $# >out\n',
    "digest.pl": "#!/usr/bin/perl -w\nopen my $out, '>', 'out';\nprint $out sort <STDIN>;\n",
    "unpack.sh": (BASH + 'tail -n +5 "$0" | cksum >out\nexit\n').ljust((1 << 20) - 1, "x") + "\n",
}
ARGUMENTS = ["-k", "7", "two words", "", "it's $HOME *"]
TEMPORARY = "/tmp /var/tmp /dev/shm"


class Scripts(HostCase):
    def setUp(self) -> None:
        super().setUp()
        self.configure({"systemctl": "web"})
        self.host.shell("mkdir -p /srv/bin /srv/etc; rm -rf /srv/out; mkdir -m 777 /srv/out")
        for name in ("bin", "etc"):
            (self.directory / name).mkdir()
        for name, text in NEIGHBOURS.items():
            self.add(name, text)

    def add(self, name: str, text: str) -> None:
        (self.directory / "bin" / name).write_bytes(text.encode())
        self.host.write(f"/srv/bin/{name}", text, 0o755)

    def send(self, name: str, status: int = 0, timeout: str = "1m", **keys: object) -> str:
        action = {"targets": "web", "script_file": f"bin/{name}", "directory": "/srv/out", "effect": "changes"}
        return self.run_steps({"run": action | keys, "timeout": timeout}, status=status)

    def result(self) -> str:
        return self.host.shell("cd /srv/out; tail -v -n +1 -- *; rm -- *")

    def leftovers(self) -> str:
        return self.host.shell(f"find {TEMPORARY} -maxdepth 1 -name '.selfheal-script-*'")

    def mount(self, options: str) -> None:
        """Covers the temporary directories, of which HOME=/tmp leaves a script no others."""
        self.host.shell(f"for place in {TEMPORARY}; do mount -t tmpfs -o {options} none $place; done")
        self.addCleanup(self.host.shell, f"umount --lazy {TEMPORARY}")

    def test_ten_cron_scripts_give_the_same_result_as_from_a_shell(self) -> None:
        for name, text in CRON.items():
            with self.subTest(name):
                self.add(name, text)
                self.host.write("/srv/crontab", f'cd /srv/out; printf "b\\na\\n" | /srv/bin/{name} "$@"\n', 0o644)
                self.host.run("runuser", "-u", "selfheal", "--", "sh", "/srv/crontab", *ARGUMENTS)
                expected = self.result()
                self.send(name, args=ARGUMENTS, files=list(NEIGHBOURS), stdin="b\na\n")
                self.assertEqual(self.result(), expected)
        self.assertEqual(self.leftovers(), "")

    def test_a_script_keeps_its_input_and_status_as_another_user_on_noexec_disks(self) -> None:
        self.mount("noexec")
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: ALL")
        self.add("job.sh", BASH + f'. {HERE}/common.sh\nlog "$(id -un) $(cat)" >out\nexit 7\n')
        self.send("job.sh", files="common.sh", stdin="input", become="root", env={"HOME": "/tmp"}, expect_status=7)
        self.assertIn("job.sh: root input", self.result())

    def test_a_script_empties_a_full_disk(self) -> None:
        self.mount("size=64k")
        self.host.shell(f"for place in {TEMPORARY}; do cat /dev/zero >$place/junk || :; done")
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: ALL")
        self.add("job.sh", BASH + 'rm "$1"\ncat >out\n')
        become, home = {"user": "root", "receipts": "/tmp/receipts"}, {"HOME": "/tmp"}
        self.assertIn("the script did not run", self.send("job.sh", status=1, files="common.sh", env=home))
        self.send("job.sh", args=["/tmp/junk"], stdin="input", become=become, env=home, repeat="safe")
        self.assertIn("input", self.result())
        self.host.run("test", "!", "-e", "/tmp/junk")

    def test_files_that_a_script_writes_beside_itself_are_saved(self) -> None:
        self.add("job.sh", BASH + f'cd {HERE}\necho "$1" >backup.sql\n')
        for day in ("monday", "tuesday"):
            self.send("job.sh", args=[day], files="common.sh")
            self.assertEqual(self.host.shell("cat /srv/out/job.sh.files/bin/*").strip(), day)
        self.assertEqual(self.leftovers(), "")

    def test_the_files_of_a_failed_script_replace_no_good_ones(self) -> None:
        self.add("job.sh", BASH + f'cd {HERE}\necho "$1" >backup.sql\n[ "$1" = whole ]\n')
        self.send("job.sh", args=["whole"], files="common.sh")
        self.send("job.sh", status=1, args=["partial"], files="common.sh")
        saved = self.host.shell("cat /srv/out/job.sh.files/bin/* /srv/out/job.sh.failed/bin/*")
        self.assertEqual(saved.split(), ["whole", "partial"])

    def test_a_timeout_leaves_no_files(self) -> None:
        self.add("job.sh", BASH + "echo began >out\nsleep 600\n")
        self.send("job.sh", status=1, timeout="5s")
        self.assertIn("began", self.result())
        self.assertEqual(self.leftovers(), "")

    def test_a_background_process_keeps_its_files_until_a_later_script(self) -> None:
        self.add("job.sh", BASH + f"mkfifo go\n(read -r <go; rm go; {HERE}/helper late >out) &\n")
        self.send("job.sh", files="helper")
        self.host.shell("echo >/srv/out/go")
        wait_until("the process ends", lambda: self.host.attempt("pgrep", "-x", "job.sh").returncode != 0)
        self.assertIn("helped late", self.result())
        self.host.run("touch", "-d", "2 days ago", self.leftovers().strip())
        self.send("helper")
        self.assertEqual(self.leftovers(), "")
