// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import TestSupport
import Testing

/// Tests generated scripts, in which a known command is either run or only mentioned.
@Suite struct KnownCommandTests {
    private static let commands: [(words: [String], effect: EffectClass)] = [
        (["systemctl", "stop", "nginx"], .stops), (["kubectl", "delete", "pvc", "data"], .wipes),
        (["rm", "-rf", "/var/lib/kafka"], .wipes), (["/usr/bin/docker", "restart", "web"], .restarts),
        (["truncate", "-s", "0", "/var/log/app.log"], .changes), (["reboot"], .restarts),
        (["docker", "-H", "x", "stop", "a"], .stops), (["docker", "container", "stop", "a"], .stops),
        (["docker", "compose", "-f", "a.yaml", "restart"], .restarts), (["rm", "/home/dev/orders.db"], .changes),
        (["kubectl", "--request-timeout", "5s", "delete", "--grace-period", "5", "pvc", "a"], .wipes),
    ]
    private static let assignments = ["K8S_NS=prod", "A='b c'", #"_x="$(date)""#, "B=", #"C="a 5\" disk""#, "2>&1"]
    private static let prefixes = [
        "sudo", "sudo -n -u kafka", "sudo -nu kafka --", "/usr/bin/sudo --user kafka A1=b", "doas -u root",
        "env -i A=b",
        "env -u HOME", "timeout 30", "timeout -k 5 30", "timeout --signal KILL 1m", "ionice -c 3", "ionice -c2 -n 7",
        "nice -n 10", "nice -5", "nohup", "setsid -w", "stdbuf -o L", "flock -w 5 /run/lock", "chrt -i 0",
        "taskset -c 1", "command", "exec", "time -p", "runuser -u kafka --", "xargs -n 1", "$SUDO", "${SUDO:-} -n",
        "prlimit --nofile=64", "pkexec --user root", "setpriv --reuid 5 --clear-groups",
        "unshare -n --propagation slave", "ip netns exec blue", "gosu kafka", "numactl -N 0",
        "systemd-inhibit --why a", "docker exec -u root c", "kubectl -n a exec p -c b --",
        "systemd-run --description x", "systemd-run -M c", "env -S 'A=b nice'", "strace -f -o out",
    ]
    /// The places in which a shell runs the text `@`.
    private static let places = [
        "@", "out=$(@\n)", "out=\"$(@\n)\"", #"echo "a 5\" disk"; @"#, "echo it\\'s && @", "true | @", "(@\n)",
        "{ @\n}",
        "if @\nthen :; fi", "while ! @\ndo :; done", "case a in a) @\n;; esac", "f() { @\n}", "# it's\n@",
        "cat <<'END'\nit's\nEND\n@", "echo \"${A:-$(@\n)}\"", "cat <(@\n)",
    ]
    /// The programs that run the quoted text `@`.
    private static let shells = [
        "sh -c @", "bash -euo pipefail -c @", "sudo su - kafka -c @", "ssh -p 22 web @", "eval @", "trap @ EXIT",
        "flock /run/lock -c @", "bash <<< @", "sshpass -p a ssh web @", "su kafka --command=@",
        "docker exec c sh -c @", "find /etc -exec sh -c @ ';'", #"printf '%s\n' @ | sh"#,
    ]
    /// The places in which the quoted text `@` is data.
    private static let mentions = [
        "echo @", "A=@", "A=@ date", "grep -c @ log", "logger -- @ | cat", "case @ in a) :;; esac", "cat <<< @",
        "for a in @; do :; done", "[ a = @ ]", "sh -c 'echo \"$1\"' sh @", "list=(@)", "sh -n -c @",
        "find /var/log -name @", "printf %s @ | bash -n", "docker exec c echo @", "$SUDO grep @ log",
    ]

    private static func pick<Element>(_ elements: [Element], _ random: inout SeededGenerator) -> Element {
        elements[random.pick(below: elements.count)]
    }

    private static func quoted(_ text: String, _ random: inout SeededGenerator) -> String {
        func escaped(_ isSpecial: (Character) -> Bool) -> String {
            text.map { isSpecial($0) ? "\\\($0)" : String($0) }.joined()
        }
        switch random.pick(below: text.contains("\n") ? 3 : 4) {
        case 0: return "'" + text.replacing("'", with: #"'\''"#) + "'"
        case 1: return "\"" + escaped { "\"\\$`".contains($0) } + "\""
        case 2: return "$'" + escaped { "'\\".contains($0) } + "'"
        default: return escaped { _ in true }
        }
    }

    /// Returns a script that runs the words.
    private static func running(_ words: [String], _ random: inout SeededGenerator) -> String {
        var parts = (0..<random.pick(below: 3)).map { _ in self.pick(self.assignments, &random) }
        parts += (0..<random.pick(below: 3)).map { _ in self.pick(self.prefixes, &random) }
        for word in words {
            let plain = random.pick(below: word.count + 1)
            parts.append(String(word.prefix(plain)) + self.quoted(String(word.dropFirst(plain)), &random))
        }
        var script = parts.joined(separator: self.pick([" ", "\t ", " \\\n  "], &random))
        for _ in 0..<random.pick(below: 3) {
            script = self.pick(self.places, &random).replacing("@", with: script)
            if random.chance(30) {
                script = self.pick(self.shells, &random).replacing("@", with: self.quoted(script, &random))
            }
        }
        return script
    }

    /// Returns the effect of a script that is declared as a read, and the codes of its diagnostics.
    private static func check(_ script: String) -> (effect: EffectClass?, codes: [UInt16]) {
        let loader = RunbookLoader { SourceFile(path: $0, text: script) }
        let text = "runbook: job\nsteps: [{ run: { local: true, script_file: job.sh, effect: reads } }]"
        let checked = CheckedRunbook(path: "job.yaml", text: text, loader: loader)
        return (checked.plan?.regions[0].states[0].action.acting?.effect, checked.diagnostics.map(\.code.number))
    }

    @Test(arguments: UInt64(1)...4)
    func `a known command keeps its effect under every prefix, assignment and form of quoting`(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<250 {
            let (words, effect) = Self.pick(Self.commands, &random)
            let script = Self.running(words, &random)
            let found = Self.check(script)
            #expect(found.effect == effect && found.codes.contains(402), "\(script)")
        }
    }

    @Test(arguments: UInt64(1)...4) func `quoted data is never taken for a command`(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<250 {
            let data = Self.running(Self.pick(Self.commands, &random).words, &random)
            let mention =
                random.chance(15)
                ? "cat <<'DATA'\n\(data)\nDATA\n:"
                : Self.pick(Self.mentions, &random).replacing("@", with: Self.quoted(data, &random))
            let script = Self.pick(Self.places, &random).replacing("@", with: mention)
            let found = Self.check(script)
            #expect(found.effect == .reads && found.codes == [], "\(script)")
        }
    }

    @Test(
        arguments: [
            ("env -S 'systemctl stop d'", .stops), ("find /etc -exec systemctl stop e ';'", .stops),
            ("printf 'systemctl stop f' | sh", .stops), ("find /var/lib/app -exec sudo /bin/rm {} +", .wipes),
            (#"find /var/lib/app -exec sh -c 'rm "$1"' sh {} ';'"#, .wipes), ("find /tmp/a /srv -delete", .wipes),
            ("find /etc/app -exec chmod 600 {} +", .changes), ("find /tmp/a -exec rm -rf {} +", .reads),
            ("find /var/log -name 'rm'", .reads), ("find /var/log -name -delete", .reads),
            ("find /var/log -exec grep rm {} +", .reads), ("docker -H stop ps", .reads),
            ("kubectl --context delete get pvc", .reads), ("fdisk -l", .reads), ("fdisk /dev/sda", .wipes),
            ("parted -l", .reads), ("parted -s /dev/sda unit s print free", .reads),
            ("parted -s /dev/sda print rm 1", .wipes), ("sgdisk -p /dev/sda", .reads),
            ("sgdisk -p -Z /dev/sda", .wipes), ("wipefs -n -a /dev/sda", .reads), ("wipefs -a /dev/sda", .wipes),
        ] as [(String, EffectClass)]
    )
    func `a word counts only where its program acts on it`(script: String, effect: EffectClass) {
        #expect(Self.check(script).effect == effect)
    }

    @Test(
        arguments: [
            ("select count(*) from pg_stat_activity where query like '%pg_terminate_backend(%'", .reads),
            ("select 1 -- pg_promote()", .reads), ("SELECT PG_PROMOTE ()", .changes),
            ("select 'it''s', pg_cancel_backend(7), 'a'", .changes),
            ("select 1; -- it's\nselect pg_promote(); -- it's", .changes),
            ("do 'begin perform pg_terminate_backend(7); end'", .changes),
        ] as [(String, EffectClass)]
    )
    func `a string or a comment in SQL calls no function`(statement: String, effect: EffectClass) {
        #expect(Self.check("psql -c \"\(statement)\"").effect == effect)
    }

    @Test func `a script in another language has no known commands`() {
        #expect(Self.check("#!/usr/bin/python3\nreboot = False").effect == .reads)
    }

    @Test func `commands that are nested too deeply do not pass for a read`() {
        let found = Self.check(String(repeating: "eval ", count: 40) + "reboot")
        #expect(found.effect == nil && found.codes == [485])
    }

    @Test(
        arguments: [#"topics --server "$BROKER" --topic orders#"#, #"cd d#; rm -rf old "$V#"; a | b || c"#],
        [true, false]
    )
    func `the time to check a script is linear in its length`(line: String, isInline: Bool) {
        func time(lines: Int) -> Duration {
            let script = (0..<lines).map { "        \(line.replacing("#", with: String($0)))\n" }.joined()
            let source = isInline ? "script: |\n\(script)" : "script_file: job.sh"
            let text = "runbook: job\nsteps:\n  - run:\n      local: true\n      effect: changes\n      \(source)"
            let loader = RunbookLoader { SourceFile(path: $0, text: script) }
            let times = (0..<3).map { _ in
                ContinuousClock().measure {
                    #expect(CheckedRunbook(path: "job.yaml", text: text, loader: loader).plan != nil)
                }
            }
            return times.min() ?? .zero
        }
        // A quadratic time would grow 256-fold.
        #expect(time(lines: 1_600) < time(lines: 100) * 64)
    }
}
