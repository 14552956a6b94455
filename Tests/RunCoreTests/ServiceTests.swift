// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests the effects and the users of commands on a node whose service is the unit `nginx`.
@Suite struct ServiceTests {
    private func run(_ keys: String, changing change: (inout RunBinding) -> Void = { _ in }) throws -> Transcript {
        var binding = try Transcript(
            "runbook: job\ntargets: { web: { role: web } }\nsteps:\n  - run: { targets: web, \(keys) }\n"
        ).binding
        var node = Node(name: "web1", host: "a", roles: ["web"])
        node.dataDir = "/home/ops/shop"
        node.ssh = SSHAccess(address: "a", port: 22, user: "ops", hostKeys: [], identityFile: "")
        let services = [
            Service(name: "web", driver: .systemd(unit: "nginx")),
            Service(name: "db", driver: .systemd(unit: "postgresql")),
        ]
        binding.inventory = Inventory(clusterName: "shop", clusterID: "", nodes: [node], services: services)
        change(&binding)
        var run = Transcript(binding: binding)
        try run.start()
        return run
    }

    @Test(
        arguments: [
            ("kill -HUP 42", .changes), ("systemctl kill -s SIGUSR1 nginx", .changes),
            ("pkill -HUP -f kafka.Kafka", .stops),
            ("kill 42", .stops), ("sudo systemctl stop exporter.service", .changes),
            ("pkill -KILL -u leaver", .changes), ("killall -u $ACCOUNT", .changes), ("pkill -t pts/1", .changes),
            ("pkill -u root", .stops), ("pkill -u 33", .stops), ("pkill -u leaver,web", .stops),
            ("pkill -u www-data", .stops), ("pkill -v -u leaver", .stops), ("pkill -u leaver java", .stops),
            ("pkill -u $(whoami)", .stops), ("ssh db1 pkill -u leaver", .stops),
            ("systemctl stop postgresql", .changes),
            ("systemctl stop nginx.service", .stops), ("systemctl stop exporter nginx", .stops),
            ("systemctl stop $UNIT", .stops), ("systemctl stop ng*", .stops),
            ("systemctl stop multi-user.target", .stops),
            ("systemctl stop exporter; kill 42", .stops), ("systemctl disable --now nginx.timer", .changes),
            ("service php8.2-fpm stop 2>/dev/null", .changes), ("find logs -mtime +7 -delete", .changes),
            ("rm -rf /var/log/old; systemctl stop backup.timer", .changes),
            ("rm -rf /var/log/old; systemctl stop nginx", .stops), ("rm -rf /var/log/old; mkfs /dev/sdb", .wipes),
            ("systemctl --no-pager stop backup.timer", .changes), ("find -L /var/log/old -delete", .changes),
            ("cd /var/log; cd old; find . -delete", .changes),
            ("ssh db1 rm -rf /srv/old", .wipes), ("rm -rf shop/orders", .wipes), ("cd $HOME; rm -rf logs", .changes),
        ] as [(String, EffectClass)]
    )
    func `a takedown is inferred unless the command is known to spare the service`(
        script: String,
        effect: EffectClass
    ) throws {
        var run = try self.run("script: '\(script)', effect: changes")
        try run.execute()
        #expect(run.acts.map(\.effectClass) == [effect])
        #expect(run.machine.leftovers.stopped.isEmpty == (effect != .stops))
    }

    @Test func `another unit is a takedown if that is declared, if a neighbour runs it, or if a broker's is unknown`()
        throws
    {
        let stop = "command: [systemctl, stop, postgresql], effect: "
        let runs = [
            try self.run(stop + "stops"),
            try self.run(stop + "changes") { $0.inventory.nodes.append(Node(name: "db1", host: "a", roles: ["db"])) },
            try self.run(stop + "changes") { $0.inventory.nodes[0].roles.append("kafka_broker") },
        ]
        #expect(runs.flatMap(\.acts).map(\.effectClass) == [.stops, .stops, .stops])
    }

    @Test(
        arguments: [
            ("find /var/log/kafka -name *.gz -delete 2>/dev/null", .changes), ("rm -rf /data/bb /data/old*", .changes),
            ("cd /var/log; rm -rf a", .changes), ("rm -rf version-2", .wipes), ("rm -rf /data", .wipes),
            ("rm -rf /data//b/topic-0", .wipes), ("rm -rf /d*/a", .wipes),
            ("find /var/log /txn -delete", .wipes), ("cd /data; rm -rf a", .wipes), ("rm -rf /data/$DISK", .wipes),
            ("rm -rf /var/../data", .wipes), ("find /snapshots | xargs rm -rf", .wipes),
        ] as [(String, EffectClass)]
    )
    func `a deletion is a wipe if it may reach the data of a node on the machine`(
        script: String,
        effect: EffectClass
    ) throws {
        var (broker, member) = (
            Node(name: "b1", host: "a", roles: ["kafka_broker"]), Node(name: "zk1", host: "a", roles: ["zookeeper"])
        )
        let keys = "script: '\(script)', effect: changes"
        for unknown in [broker, member] {
            #expect(try self.run(keys) { $0.inventory.nodes.append(unknown) }.acts.map(\.effectClass) == [.wipes])
        }
        broker.labels["log_dirs"] = "/data/a,/data/b/"
        (member.dataDir, member.logDir) = ("/snapshots", "/txn")
        #expect(try self.run(keys) { $0.inventory.nodes += [broker, member] }.acts.map(\.effectClass) == [effect])
    }

    @Test(arguments: ["kafka_broker", "zookeeper"])
    func `a kill by user is a takedown beside a voter or broker, even if its unit is known`(role: String) throws {
        let run = try self.run("command: [pkill, -u, leaver], effect: changes") {
            $0.inventory.nodes.append(Node(name: "n1", host: "a", roles: [role]))
            $0.inventory.services += ["kafka", "zookeeper"].map { Service(name: $0, driver: .systemd(unit: $0)) }
        }
        #expect(run.acts.map(\.effectClass) == [.stops])
    }

    @Test func `a timer is no takedown even on a broker whose unit is unknown`() throws {
        let run = try self.run("command: [systemctl, stop, backup.timer], effect: changes") {
            $0.inventory.nodes[0].roles.append("kafka_broker")
        }
        #expect(run.acts.map(\.effectClass) == [.changes])
    }

    @Test func `a reload is a plain change`() throws {
        let run = try self.run("service: web, do: reload") { $0.inventory.services[0].usesSudo = true }
        #expect(run.acts.map(\.command) == [.arguments(["sudo", "-n", "systemctl", "reload", "nginx"])])
        #expect(run.acts.map(\.effectClass) == [.changes])
    }

    @Test(arguments: [true, false])
    func `a service without a driver is controlled as the login user`(isPlain: Bool) throws {
        let run = try self.run("service: web, do: start") { binding in
            binding.inventory.nodes[0].ssh?.become = Become(user: "root")
            binding.inventory.nodes[0].ssh?.sudoPassword = .variable("PASSWORD")
            if isPlain { binding.inventory.services[0].driver = nil }
        }
        #expect(run.acts.map(\.setting.become?.user) == [isPlain ? nil : "root"])
    }

    @Test func `a failure quotes its cause`() throws {
        var run = try self.run("service: web, do: start")
        try run.begin()
        let report = CommandReport(.exited(status: 4), standardError: "Access denied\nSee the logs.\n")
        try run.send(.ended(run.acts[0].effect, report, at: run.now))
        #expect(run.finish?.reason.contains("exit status 4: Access denied") == true)
    }
}
