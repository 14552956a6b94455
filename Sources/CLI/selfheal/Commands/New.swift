// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ProjectFiles
import RunVocabulary
import RunbookLanguage

struct New: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "new",
        abstract: "Create a starter runbook.",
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
        Terminal.printMessage("next: add your roles and services to it, then run 'selfheal check \(path)'")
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

            steps:
            \(body)
            """
    }

    private static let service = """
          - id: check
            probe: { targets: servers, http: { port: main, path: / } }   # 'main' is the node's 'port'

          - id: route
            choose:
              - when: steps.check.results.all(r, r.answered && r.status == 200)
                next: not_needed
              - otherwise: restart
              - if_unknown: escalate             # never act on an unknown state

          - id: restart
            run:
              targets: steps.check.results.filter(r, !r.answered || r.status != 200).map(r, r.target)
              service: web                       # an entry under 'services:' in your configuration
              do: restart
            timeout: 1m
            verify: { http: { port: main, path: / }, expect: result.answered && result.status == 200, every: 2s }
            if_failed: escalate

          - id: done
            finish: { outcome: succeeded }
          - id: not_needed
            finish: { outcome: not_needed }

          - id: escalate
            notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
          - id: give_up
            finish: { outcome: escalated }

        """

    private static let repair = """
          # A member that refuses the connection is down. One that responds but is not serving is waiting for a quorum.
          - id: look
            title: Check every member before changing anything
            probe: { targets: members, zookeeper: { ask: [srvr] } }

          - id: route
            choose:
              - when: steps.look.results.all(r, r.serving)
                next: not_needed
              - when: steps.look.results.exists(r, !r.answered)
                next: may_i
              - otherwise: hand_over             # they are running but not serving, so a start would not help
              - if_unknown: hand_over            # never act on an unknown state

          - id: may_i
            approve:
              message: |
                Start ${{ steps.look.results.filter(r, !r.answered).map(r, r.target.name) }} of ${{ cluster.name }}?
              from: [role:sre]
              timeout: 15m
              on_timeout: refused
            if_failed: hand_over

          - id: start_each
            for_each:
              as: member
              in: steps.look.results.filter(r, !r.answered).map(r, r.target)
            steps:
              - id: start
                run: { targets: "[member]", service: zookeeper, do: start }
                # With a quorum, the member copies the data from the others. Without one, empty members could lose it.
                require: size(members.filter(m, m.serving)) >= quorum(members)
                timeout: 1m
                verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
            if_failed: hand_over

          - id: serves
            wait: { targets: members, zookeeper: { ask: [srvr] }, until: "results.all(r, r.serving)", every: 2s }
            timeout: 2m
            if_failed: hand_over

          - id: done
            finish: { outcome: succeeded }
          - id: not_needed
            finish: { outcome: not_needed }

          - id: hand_over
            notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
          - id: give_up
            finish: { outcome: escalated }

        """

    private static let rolling = """
          - id: healthy_before
            title: Check that all members are serving
            wait: { targets: members, zookeeper: { ask: [srvr] }, until: "results.all(r, r.serving)", every: 2s }
            timeout: 1m
            if_failed: hand_over

          - id: may_i
            approve:
              message: Restart ${{ size(members) }} members of ${{ cluster.name }}, one at a time?
              from: [role:sre]
              timeout: 15m
              on_timeout: refused
            if_failed: hand_over

          - id: each
            for_each:
              as: member
              in: members.sortBy(n, n.mode == 'leader')   # the leader goes last, so there is only one election
              stop_after_failures: 1
            steps:
              - id: restart
                run: { targets: "[member]", service: zookeeper, do: restart }
                timeout: 2m
                require: size(members.filter(m, m.serving)) > quorum(members)
              - id: serves_again
                wait: { targets: members, zookeeper: { ask: [srvr] }, until: "results.all(r, r.serving)", every: 2s }
                timeout: 5m
            if_failed: hand_over

          - id: done
            finish: { outcome: succeeded }

          - id: hand_over
            notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
          - id: give_up
            finish: { outcome: escalated }

        """

    private static let report = """
          - id: look
            probe: { targets: members, zookeeper: { ask: [srvr] } }

          - id: tell
            notify:
              channels: [oncall]
              severity: info
              message: |
                ${{ size(steps.look.results.filter(r, r.serving)) }} of ${{ size(members) }} members are serving.

        """
}
