// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import Testing

@Suite struct ReloadFormTests {
    private static func reloads(_ script: String) throws -> Bool {
        let step = "  - run: { targets: brokers, script: \(script.debugDescription), effect: changes }"
        return try Transcript(runbook(step)).binding.plan[Plan.main].states[0].reloads
    }

    @Test(arguments: [
        "nginx -t&&nginx -s reload", "systemctl try-reload-or-restart web", "sudo /usr/sbin/apachectl -k graceful",
        "kill -s SIGHUP $(cat pid)", "pkill -1 web", "kill -USR2 7", "docker kill --signal=HUP web",
        "firewall-cmd --reload", "curl -X POST localhost:9090/-/reload", #"psql -c "select pg_reload_conf()""#,
        "squid -k reconfigure", "haproxy -f cfg -sf 7", "echo reload | socat - /run/master", "pm2 restart web",
        "set -e\nsudo /opt/reload-web.sh",
    ])
    func `an ordinary reload is recognized`(script: String) throws {
        #expect(try Self.reloads(script))
    }

    @Test(arguments: [
        "systemctl daemon-reload", "cp a /etc/reload.conf", "ln -s a b # reload later", "echo needs a reload", "ls -1",
        "apt-get update", "deploy --no-reload", #"git commit -m "fix the restart""#,
    ])
    func `other commands are no reload`(script: String) throws {
        #expect(try !Self.reloads(script))
    }
}
