// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes
import RunActions
package import RunPlan
import RunVocabulary
import SSHClient

/// Probes a silent node from other nodes, to distinguish its failure from our own network problem.
extension LiveProbeRunner {
    /// The state of a silent node's port as another node sees it.
    private enum Snapshot: String {
        case open
        case refused
        case silent
    }

    /// A script that connects with the host's available tools, and prints the result as one word.
    ///
    /// Perl and Python name the error. bash and nc exit with 1 for every error, so they show only a success or a timeout.
    /// A host without any route, or with a local error, reports nothing about other nodes.
    static let vantageScript = """
        connect() {
        if perl -MIO::Socket::IP -e 1 2>/dev/null; then
          perl -MIO::Socket::IP -e 'print IO::Socket::IP->new(PeerHost => $ARGV[0], PeerPort => $ARGV[1], Timeout => $ARGV[2])
            ? "open" : (sort grep { $!{$_} } keys %!)[0]' "$1" "$2" "$3"
        elif command -v python3 >/dev/null; then
          python3 -I -c 'import errno, socket, sys
        try: socket.create_connection(sys.argv[1:3], int(sys.argv[3])); result = "open"
        except socket.timeout: result = "ETIMEDOUT"
        except OSError as error: result = errno.errorcode.get(error.errno, "")
        sys.stdout.write(result)' "$1" "$2" "$3"
        else
          if command -v bash >/dev/null; then timeout "$3" bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2"
          else timeout "$3" nc -w "$3" "$1" "$2" </dev/null; fi >/dev/null 2>&1
          case $? in 0) echo open ;; 124|143) echo ETIMEDOUT ;; esac
        fi
        }
        case $(connect "$@") in
            open) echo open ;;
            ECONNREFUSED) echo refused ;;
            ETIMEDOUT|EHOSTUNREACH) echo silent ;;
            *) exit 1 ;;
        esac
        """

    /// Adds the vantage nodes' results to the facts, if the node was silent and there are any.
    func addingVantageResults(
        _ facts: [String: Fact],
        of node: Node,
        asking question: ProbeRequest.Question,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard facts["answered"] == nil, facts["serving"] == nil, let vantage = inventory.vantage,
            let port = question.port(of: node), ProbeFailureKind(in: facts) != .overloaded
        else {
            return facts
        }
        var facts = facts
        let problem = if case .string(let text) = facts["problem"] { text } else { "" }
        let own = await self.prober.exchange(
            SocketExchange(address: node.host, port: port, until: .connected, timeout: timeout.duration)
        )
        // A node that accepts connections is up but hung or slow, and other nodes could add nothing.
        guard own.outcome != .completed else {
            facts["problem"] = .string("\(problem); it accepts connections but does not respond")
            return facts
        }
        let snapshots = await self.ask(vantage.filter { $0 != node.name }, in: inventory, about: node, port, timeout)
        func names(_ snapshot: Snapshot) -> String {
            snapshots.filter { $0.snapshot == snapshot }.map(\.by.text).joined(separator: ", ")
        }
        let verdict: String
        if !names(.open).isEmpty {
            verdict = "\(names(.open)) can reach it, so only the route from Selfheal is broken"
        } else if !names(.refused).isEmpty {
            facts["serving"] = .bool(false)
            verdict = "\(names(.refused)) can reach the host, which refuses the connection"
        } else if !names(.silent).isEmpty {
            facts["serving"] = .bool(false)
            verdict = "it does not respond to \(names(.silent)) either"
        } else {
            verdict = "no vantage point was available"
        }
        facts["health"] = facts["serving"] == .bool(false) ? .string("down") : nil
        facts["problem"] = .string("\(problem); \(verdict)")
        return facts
    }

    private func ask(
        _ others: [NodeName],
        in inventory: Inventory,
        about node: Node,
        _ port: UInt16,
        _ timeout: Milliseconds
    ) async -> [(by: NodeName, snapshot: Snapshot)] {
        let seconds = max(1, (timeout.count + 999) / 1_000)
        let words = ["sh", "-c", Self.vantageScript, "sh", node.host, "\(port)", "\(seconds)"]
        return await withTaskGroup(of: (NodeName, Snapshot?).self) { group in
            for other in others.compactMap({ name in
                inventory[name] ?? inventory.outsideVantage?.first { $0.name == name }
            }) {
                group.addTask {
                    // Allow the same time again for reaching the vantage node.
                    let facts = await self.ask(.ssh(words), of: other, in: inventory, timeout + .seconds(seconds))
                    guard facts["exit_status"] == .int(0), case .string(let word) = facts["stdout"] else {
                        return (other.name, nil)
                    }
                    return (other.name, Snapshot(rawValue: word.filter { !$0.isWhitespace }))
                }
            }
            var snapshots: [(by: NodeName, snapshot: Snapshot)] = []
            for await (name, snapshot) in group {
                if let snapshot { snapshots.append((name, snapshot)) }
            }
            return snapshots.sorted { $0.by < $1.by }
        }
    }
}

extension ProbeRequest.Question {
    /// Returns the node's own port that the probe connects to.
    package func port(of node: Node) -> UInt16? {
        let name: String? =
            switch self {
            case .tcp(let port): port
            case .zookeeper: "client"
            case .kafka(let ask): node.kafkaPortName(asking: ask)
            case .http(let url, let port, _): url == nil ? port : nil
            case .generic(let call): call.nodePort
            case .ssh: nil
            }
        return name.flatMap { node.port(named: $0) }.flatMap { UInt16(exactly: $0) }
    }
}
