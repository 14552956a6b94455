// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Generates the files in a host's `etc` and `services` directories.
struct HostConfiguration: Sendable {
    let layout: Layout
    let options: LabOptions
    let programs: Programs
    let record: LabRecord

    func sshd(for host: LabRecord.Host) -> String {
        let directory = self.layout.host(host.name)
        // Each host has its own HOME, so that a login's files stay on that host's disk and the real user's ~/.bashrc is
        // not read. Bash reads it for every command that sshd starts, unless SHLVL shows a nested shell.
        return """
            ListenAddress \(host.address)
            Port \(self.record.ports.ssh)
            HostKey \(directory.hostKey)
            AuthorizedKeysFile \(self.layout.identity).pub
            PidFile none
            StrictModes no
            UsePAM no
            PasswordAuthentication no
            KbdInteractiveAuthentication no
            PubkeyAuthentication yes
            PermitRootLogin prohibit-password
            AllowUsers \(self.record.loginUser)
            SetEnv SELFHEAL_LAB=\(self.layout.directory) SELFHEAL_LAB_HOST=\(host.name) HOME=\(directory.home) SHLVL=2
            MaxStartups 100:30:200
            MaxSessions 20
            UseDNS no
            PrintMotd no
            PrintLastLog no
            LogLevel VERBOSE
            Subsystem sftp internal-sftp

            """ + (self.record.kafka == nil ? "" : "ForceCommand \(self.layout.loginCommand)\n")
    }

    func zooKeeper(for member: LabRecord.Host) -> String {
        let directory = self.layout.host(member.name)
        let ports = self.record.ports
        var lines = [
            // Members detect a silently lost peer within four seconds. With a shorter limit, a busy machine would break
            // the quorum by itself.
            "tickTime=500", "initLimit=40", "syncLimit=\(self.record.setup.isReal ? 20 : 8)",
            "dataDir=\(directory.data)",
        ]
        if self.record.setup.isReal {
            // Kafka asks for sessions of 18 seconds; ZooKeeper's default limit is 20 ticks.
            lines.append("maxSessionTimeout=40000")
        }
        if self.record.separatesLogs {
            lines.append("dataLogDir=\(directory.separateLogs)")
        }
        lines += [
            "clientPort=\(ports.client)", "clientPortAddress=\(member.address)", "maxClientCnxns=0",
            // Keep the listen backlog short, because `NetworkCut` has to fill it.
            "clientPortListenBacklog=8",
            "4lw.commands.whitelist=srvr,mntr,ruok,conf,isro,stat",
            "admin.enableServer=\(self.options.hasAdminServer)",
        ]
        if self.options.hasAdminServer {
            lines += ["admin.serverAddress=\(member.address)", "admin.serverPort=\(ports.admin)"]
        }
        lines += self.record.members.map { "server.\($0.number)=\($0.address):\(ports.quorum):\(ports.election)" }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Returns the script that starts ZooKeeper.
    ///
    /// The manifest of Debian's jar lists its dependencies, except for the servlet API and a logging backend.
    func zooKeeperDaemon(for member: LabRecord.Host) -> String {
        let directory = self.layout.host(member.name)
        let jars = self.programs.jars
        var classPath = [directory.etc, "\(jars)/zookeeper.jar", "\(jars)/slf4j-log4j12.jar", "\(jars)/log4j-1.2.jar"]
        if self.options.hasAdminServer {
            classPath.append("\(jars)/servlet-api.jar")
        }
        var command = [
            self.programs.java, "-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
            "-XX:CompileThresholdScaling=30", "-XX:+ExitOnOutOfMemoryError", "-XX:-UsePerfData",
        ]
        if let creates = self.options.createsMissingDatabase {
            command.append("-Dzookeeper.db.autocreate=\(creates)")
        }
        command += [
            "-cp", classPath.joined(separator: ":"), "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            directory.zooKeeperConfiguration,
        ]
        return ServiceCommand.daemon(
            title: "The ZooKeeper member \(member.name)",
            needs: [(self.programs.java, "default-jre-headless"), ("\(jars)/zookeeper.jar", "zookeeper")],
            command: command
        )
    }

    func logging(for member: LabRecord.Host) -> String {
        """
        log4j.rootLogger=INFO, F
        log4j.appender.F=org.apache.log4j.FileAppender
        log4j.appender.F.File=\(self.layout.host(member.name).log)/server.log
        log4j.appender.F.layout=org.apache.log4j.PatternLayout
        log4j.appender.F.layout.ConversionPattern=%d{ISO8601} [myid:\(member.number)] %-5p %C{1} - %m%n

        """
    }

    func sshdDaemon(for host: LabRecord.Host) -> String {
        let directory = self.layout.host(host.name)
        return ServiceCommand.daemon(
            title: "The SSH server of \(host.name)",
            needs: [(self.programs.sshd, "openssh-server")],
            command: [
                self.programs.sshd, "-D", "-f", directory.sshdConfiguration, "-E", "\(directory.log)/sshd-server.log",
            ]
        )
    }

    /// An OpenSSH client configuration that reaches every host by name.
    var sshClient: String {
        let hosts = self.record.hosts.map { host in
            """
            Host \(host.name)
                HostName \(host.address)

            """
        }
        return hosts.joined()
            + """
            Host *
                Port \(self.record.ports.ssh)
                User \(self.record.loginUser)
                IdentityFile \(self.layout.identity)
                IdentitiesOnly yes
                UserKnownHostsFile \(self.layout.knownHosts)
                GlobalKnownHostsFile /dev/null
                StrictHostKeyChecking yes
                BatchMode yes
                ConnectTimeout 20

            """
    }

    var knownHosts: String {
        self.record.hosts.map { "[\($0.address)]:\(self.record.ports.ssh) \($0.hostKey)\n" }.joined()
    }
}
