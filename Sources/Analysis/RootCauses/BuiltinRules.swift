// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// The built-in rules, in the format of a site's rules file.
///
/// Scores above 60 are for causes, and those up to 60 for symptoms and for circumstances that may be unrelated.
enum BuiltinRules {
    static let text = #"""
        rules:
          name_not_resolved:
            title: The host name does not resolve
            score: 95
            when: "!dns.resolves"
            evidence: "Looking up ${{ node.host }} failed: ${{ tcp.problem }}."
            recommendation: Check the DNS record, the name servers and the node's 'host' in the configuration.
          process_stopped:
            title: The process is suspended
            score: 93
            when: host.listening && process.stopped
            evidence: Process ${{ process.pid }} listens on port ${{ tcp.port }}, but is stopped by a signal or a debugger.
            recommendation: Find out why it was stopped. 'kill -CONT ${{ process.pid }}' resumes it.
          certificate_expired:
            title: The certificate has expired
            score: 92
            when: tls.enabled && tls.days_left < 0
            evidence: The certificate expired within the last ${{ -tls.days_left }} day(s).
            recommendation: Renew the certificate and reload the service. A restart alone does not help.
          read_only_filesystem:
            title: The data directory is read-only
            score: 91
            when: size(host.read_only_paths) > 0
            evidence: "Mounted read-only: ${{ host.read_only_paths.join(', ') }}."
            recommendation: Look for I/O errors in the kernel log, and check the disk before you remount it.
          disk_full:
            title: A disk is full
            score: 90
            when: host.disk_used_percent >= 98
            evidence: ${{ host.disk_path }} is ${{ host.disk_used_percent }}% full.
            recommendation: Free space or enlarge the disk before you restart the service.
          inodes_exhausted:
            title: A file system has no free inodes
            score: 89
            when: host.inodes_used_percent >= 98
            evidence: ${{ host.inodes_path }} uses ${{ host.inodes_used_percent }}% of its inodes.
            recommendation: Find the directory with many small files ('du --inodes'), and remove those that are not needed.
          open_files_exhausted:
            title: The process is at its limit of open files
            score: 88
            when: host.listening && process.open_files * 100 >= process.open_files_limit * 95
            evidence: Process ${{ process.pid }} has ${{ process.open_files }} of ${{ process.open_files_limit }} files open.
            recommendation: Look for a leak of connections or files, or raise the limit (LimitNOFILE).
          all_unreachable:
            title: Selfheal may have lost its own network
            score: 87
            when: node.silent && fleet.hosts >= 2 && fleet.failed == fleet.nodes
            evidence: All ${{ fleet.nodes }} probed nodes fail, and ${{ node.host }} does not respond.
            recommendation: Check the network of the machine that runs Selfheal before you act on any node.
          datacenter_outage:
            title: The whole datacenter is unreachable
            score: 86
            when: node.silent && datacenter.hosts >= 2 && datacenter.failed == datacenter.nodes
            evidence: "All ${{ datacenter.nodes }} nodes in ${{ datacenter.name }} fail: ${{ datacenter.failed_nodes.join(', ') }}."
            recommendation: Check the datacenter's status and the link to it. Its nodes may still be running.
          rack_outage:
            title: The whole rack is unreachable
            score: 85
            when: node.silent && rack.hosts >= 2 && rack.failed == rack.nodes
            evidence: "All ${{ rack.nodes }} nodes in rack ${{ rack.name }} fail: ${{ rack.failed_nodes.join(', ') }}."
            recommendation: Check the rack's switch and power. Its nodes may still be running.
          port_filtered:
            title: A firewall drops connections to the port
            score: 82
            when: tcp.state in ['timeout', 'unreachable'] && host.reachable && host.listening
            evidence: "SSH works and a process listens on port ${{ tcp.port }}, but connecting failed: ${{ tcp.problem }}."
            recommendation: Check the firewall rules on the host and on the route. A full accept queue looks the same.
          port_rejected:
            title: The port is open only on another address, or a firewall rejects it
            score: 81
            when: tcp.state == 'refused' && host.reachable && host.listening
            evidence: A process listens on port ${{ tcp.port }}, but ${{ node.host }} refuses the connection.
            recommendation: Compare the service's listen address ('ss -ltn') with ${{ node.host }}, and check the firewall.
          out_of_memory:
            title: The kernel killed a process for lack of memory
            score: 80
            when: tcp.state != 'open' && size(host.oom_killed) > 0
            evidence: "Killed in the last hour: ${{ host.oom_killed.join(', ') }}."
            recommendation: If the killed process is the service, compare its heap size with the memory limit of its cgroup and host.
          quorum_lost:
            title: The quorum that the node depends on is lost
            score: 78
            when: node.health == 'down' && quorum.serving < quorum.needed && (!quorum.member || tcp.state == 'open')
            evidence: >-
              ${{ quorum.serving }} of ${{ quorum.voters }} ${{ quorum.role }} voters serve, and the quorum is
              ${{ quorum.needed }}. Not serving: ${{ quorum.failed_nodes.join(', ') }}.
            recommendation: Restore the voters that are down first. Restarting this node does not help.
          pod_not_ready:
            title: The pod is not ready
            score: 76
            when: node.failing && monitor.reason != ''
            evidence: Kubernetes reports ${{ monitor.reason }}.
            recommendation: Read the pod's events and its previous log ('kubectl describe', 'kubectl logs --previous').
          certificate_untrusted:
            title: The certificate is not trusted
            score: 74
            when: node.failing && tls.enabled && !tls.trusted && tls.days_left >= 0
            evidence: "The handshake reported: ${{ tls.problem }}."
            recommendation: Check the certificate's names and chain, and the 'ca_file' in the configuration.
          host_rebooted:
            title: The host has rebooted
            score: 70
            when: node.failing && host.uptime < duration('15m')
            evidence: The host has been up for ${{ host.uptime }}.
            recommendation: Check that the service starts at boot, and read the previous boot's log ('journalctl -b -1').
          configuration_changed:
            title: The service's configuration changed recently
            score: 65
            when: size(host.changed_files) > 0
            evidence: "Modified in the last hour: ${{ host.changed_files.join(', ') }}."
            recommendation: Review the change and the service's log. Revert the change before you restart other nodes.
          host_unreachable:
            title: The host is down or unreachable
            score: 60
            when: node.silent
            evidence: "Connecting to ${{ node.host }}, port ${{ tcp.port }}, failed: ${{ tcp.problem }}."
            recommendation: Check the host's console and its network. The service may still be running.
          memory_low:
            title: The host is short of memory
            score: 55
            when: host.memory_available_percent < 5
            evidence: ${{ host.memory_available_percent }}% of the memory is available.
            recommendation: Find the processes that use the memory, and check whether the host swaps.
          process_not_running:
            title: The service is not running
            score: 50
            when: tcp.state == 'refused' && !(host.reachable && host.listening)
            evidence: ${{ node.host }} refuses connections to port ${{ tcp.port }}.
            recommendation: >-
              Read the end of the service's log for the reason that it exited${{ node.start_objection == ''
              ? ', and then start it' : '. Do not start it manually. Use runbook ' + node.start_runbook + ', because '
              + node.start_objection }}.
          not_responding:
            title: The service accepts connections but does not respond
            score: 48
            when: >-
              node.health == 'unknown' && tcp.state == 'open' && !monitor.answered
              && !(tls.enabled && tls.problem.contains('certificate')) && !node.problem.contains("\#(ProblemPhrase.failedPlugin)")
            evidence: "Port ${{ tcp.port }} is open, but the monitor reported: ${{ node.problem }}."
            recommendation: Look for a deadlock or long garbage collection. Take a thread dump before you restart it.
          plugin_failed:
            title: A monitor's plug-in gives no result
            score: 40
            when: node.health == 'unknown' && node.problem.contains("\#(ProblemPhrase.failedPlugin)")
            evidence: "The monitor reported: ${{ node.problem }}."
            recommendation: Run 'selfheal probe monitors ${{ node.name }}', and fix the plug-in. The node itself may be healthy.
          reports_unhealthy:
            title: The service runs but fails its health check
            score: 45
            when: node.health == 'down' && tcp.state == 'open'
            evidence: "Port ${{ tcp.port }} is open, but the monitor reported: ${{ node.problem }}."
            recommendation: Read the service's log, and check the services that it depends on.
          host_overloaded:
            title: The host is overloaded
            score: 40
            when: host.load_percent >= 400
            evidence: The load average is ${{ host.load_percent }}% of the number of processors.
            recommendation: Find the processes that use the processors or wait for the disk.
          clock_skew:
            title: The host's clock is wrong
            score: 38
            when: host.clock_offset_seconds > 10 || host.clock_offset_seconds < -10
            evidence: The host's clock differs from this machine's by ${{ host.clock_offset_seconds }} seconds.
            recommendation: Check time synchronization on both machines.
          recent_oom_kill:
            title: The kernel killed a process for lack of memory, but the service is running
            score: 36
            when: tcp.state == 'open' && size(host.oom_killed) > 0
            evidence: "Killed in the last hour: ${{ host.oom_killed.join(', ') }}."
            recommendation: Check whether the killed process was the service, which was then restarted.
          disk_nearly_full:
            title: A disk is nearly full
            score: 35
            when: host.disk_used_percent >= 90 && host.disk_used_percent < 98
            evidence: ${{ host.disk_path }} is ${{ host.disk_used_percent }}% full.
            recommendation: Free space or enlarge the disk. Some services stop writing before a disk is full.
          failed_in_rack:
            title: Other nodes in the rack fail too
            score: 25
            when: node.failing && rack.failed >= 2 && !(node.silent && rack.failed == rack.nodes)
            evidence: "${{ rack.failed }} of ${{ rack.nodes }} nodes in rack ${{ rack.name }} fail: ${{ rack.failed_nodes.join(', ') }}."
            recommendation: Look for a shared cause, such as a switch or a rollout.
          failed_in_datacenter:
            title: Other nodes in the datacenter fail too
            score: 20
            when: >-
              node.failing && datacenter.failed >= 2 && datacenter.failed > rack.failed
              && !(node.silent && datacenter.failed == datacenter.nodes)
            evidence: >-
              ${{ datacenter.failed }} of ${{ datacenter.nodes }} nodes in ${{ datacenter.name }} fail:
              ${{ datacenter.failed_nodes.join(', ') }}.
            recommendation: Look for a shared cause, such as a dependency or a rollout.
        """#
}
