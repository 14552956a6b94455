// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ProjectFiles
import RunVocabulary
import RunbookLanguage

struct New: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "new",
        abstract: "Create a starter runbook and its test.",
        discussion: "Exit status: 0 on success, 1 if the file exists, 2 if the name is invalid."
    )

    @Argument(help: "The runbook's name: a-z, 0-9, '_' and '-'; the file is NAME.yaml.")
    var name: String

    @Option(help: "The template. All but 'service' are for ZooKeeper.")
    var kind = Skeleton.Kind.service

    @Option(name: .customLong("folder"), help: "The directory for the new file.")
    var directory = "."

    func run() throws {
        guard !["null", "true", "false"].contains(self.name) else {
            Terminal.printMessage("YAML does not read '\(self.name)' as a name; choose another name")
            throw ExitCode.askedWrongly
        }
        guard Naming.isRunbookName(self.name) else {
            Terminal.printMessage(
                "'\(self.name)' is not a valid name: start with a letter a-z, then use a-z, 0-9, '_' and '-'"
            )
            throw ExitCode.askedWrongly
        }
        let path = self.directory == "." ? "\(self.name).yaml" : "\(self.directory)/\(self.name).yaml"
        do throws(TextFile.Problem) {
            try NewFile.create(path, Skeleton.text(self.name, self.kind))
        } catch {
            Terminal.printMessage("\(path) was not written: \(error.reason)")
            throw ExitCode.negativeResult
        }
        Terminal.output(path)
        let test = path.dropLast(".yaml".count) + TestFiles.ending
        do throws(TextFile.Problem) {
            try NewFile.create(String(test), Skeleton.test(self.name, self.kind))
            Terminal.printMessage("wrote its test, \(test)")
        } catch {
            Terminal.printMessage("\(test) was not written: \(error.reason)")
        }
        if NewFile.exists("\(self.directory)/runbooks") {
            Terminal.printMessage(
                "the shipped CI workflow tests and verifies only runbooks/; move both files there, or use '--folder runbooks'"
            )
        }
        Terminal.printMessage(
            "next: add your roles and services to it, then run 'selfheal check \(path)', 'selfheal test \(path)' "
                + "and 'selfheal run --dry-run \(path)'"
        )
    }
}

/// Starter runbooks, whose comments mark the author's decisions.
enum Skeleton {
    enum Kind: String, ExpressibleByArgument, CaseIterable {
        /// Restart the instances of an HTTP service that fail a health check.
        case service
        /// Probe, approve, act and verify.
        case repair
        /// One node at a time, each healthy before the next.
        case rolling
        /// Probe and notify, without changing anything.
        case report
    }

    static func text(_ name: String, _ kind: Kind) -> String {
        let title = name.split { $0 == "_" || $0 == "-" }.joined(separator: " ")
        let body =
            switch kind {
            case .service: self.service
            case .repair: self.repair
            case .rolling: self.rolling
            case .report: self.report
            }
        let targets = kind == .service ? "servers: { role: web }      " : "members: { role: zookeeper }"
        return """
            # Describe the failure, its symptoms, and why these steps fix it.
            runbook: \(name)
            title: \(title)
            severity: warning

            targets:
              \(targets)         # a role from your configuration

            \(body)
            """
    }

    private static let service = """
        define:
          unhealthy: steps.check.results.filter(r, !r.answered || r.status != 200).map(r, r.target)

        report_to: [oncall]                      # this channel receives the run's ending
        if_failed: escalate
        steps:
          - id: check
            title: Check every server
            probe: { targets: servers, http: { port: main, path: / } }   # 'main' is the node's 'port'
          - title: Is every server healthy?      # if this is unknown, the run escalates and takes no action
            if: size(unhealthy) == 0
            then:
              - finish: { outcome: not_needed }

          - id: restart
            title: Restart the unhealthy servers
            run:
              targets: unhealthy
              service: web                       # an entry under 'services:' in your configuration
              do: restart
            timeout: 1m
            verify: { http: { port: main, path: / }, expect: result.answered && result.status == 200, every: 2s }

        """

    private static let repair = """
        define:
          # A member that refuses the connection is down. One that responds but is not serving is waiting for a quorum.
          down: steps.look.results.filter(r, !r.answered).map(r, r.target)

        report_to: [oncall]                      # this channel receives the run's ending
        if_failed: escalate
        steps:
          - id: look
            title: Check every member before changing anything
            probe: { targets: members, zookeeper: { ask: [srvr] } }
          - title: Is every member serving?      # if this is unknown, the run escalates and takes no action
            if: steps.look.results.all(r, r.serving)
            then:
              - finish: { outcome: not_needed }
          - title: A member is down
            ensure: size(down) > 0
            else: The members are running but not serving, so a start would not help.

          - id: may_i
            title: Start the members that are down?
            approve:
              message: Start ${{ down }} of ${{ cluster.name }}?
              from: [role:sre]
              timeout: 15m
              on_timeout: refused
          - title: Start each member
            for_each: { as: member, in: down }
            steps:
              - id: start
                title: Start the member
                run: { targets: member, service: zookeeper, do: start }
                # With a quorum, the member copies the data from the others. Without one, empty members could lose it.
                require: has_quorum(members)
                timeout: 1m
                verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
          - title: Wait until all members are serving
            wait: { targets: members, zookeeper: { ask: [srvr] }, until: result.serving, every: 2s }
            timeout: 2m

        """

    private static let rolling = """
        report_to: [oncall]                      # this channel receives the run's ending
        if_failed: escalate
        steps:
          - title: Check that all members are serving
            wait: { targets: members, zookeeper: { ask: [srvr] }, until: result.serving, every: 2s }
            timeout: 1m
          - id: may_i
            title: Restart the members?
            approve:
              message: Restart ${{ size(members) }} members of ${{ cluster.name }}, one at a time?
              from: [role:sre]
              timeout: 15m
              on_timeout: refused

          - title: Restart each member
            for_each:
              as: member
              in: members.sortBy(n, n.mode == 'leader')   # the leader goes last, so there is only one election
            steps:
              - id: restart
                title: Restart the member
                run: { targets: member, service: zookeeper, do: restart }
                timeout: 2m
                require: size(members.filter(m, m.serving)) > quorum(members)
              - title: Wait until all members are serving again
                wait: { targets: members, zookeeper: { ask: [srvr] }, until: result.serving, every: 2s }
                timeout: 5m

        """

    private static let report = """
        steps:
          - id: look
            title: Check every member
            probe: { targets: members, zookeeper: { ask: [srvr] } }
          - title: Report the result
            notify:
              channels: [oncall]
              message: ${{ size(steps.look.results.filter(r, r.serving)) }} of ${{ size(members) }} members are serving.

        """
}
