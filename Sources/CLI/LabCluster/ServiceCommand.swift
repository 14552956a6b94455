// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Generates `bin/service` and the daemon scripts that it runs.
///
/// Everything in the lab is started through this command, whether by `selfheal lab up`, by a runbook over SSH or by a
/// user. A runbook therefore exercises the real start path.
enum ServiceCommand {
    /// The time that a daemon has to exit before it is killed, in tenths of a second.
    static let graceTenths = 50
    /// The same for a real Kafka server: systemd's default of 90 seconds.
    static let kafkaGraceTenths = 900

    /// ```
    ///     down ──start──▶ running ──stop: TERM, CONT, wait, KILL──▶ down
    /// ```
    static func text(layout: Layout, programs: Programs, hasRealKafka: Bool = false) -> String {
        #"""
        #!/bin/sh
        # Replaces systemctl: starts and stops one service on one lab host.
        #
        #   SELFHEAL_LAB_HOST=zk1 service NAME start|stop|restart|status|show|logs
        #
        # sshd sets SELFHEAL_LAB_HOST for every login. 'start' returns once the daemon is launched, before it is serving.
        # Starting a running service and stopping a stopped one both succeed.
        # Exit status: 0 done or running, 1 failed, 2 wrong usage, 3 not running, 4 no such service, 5 a program is
        # missing.
        set -u

        lab=\#(Shell.quote(layout.directory))
        setsid=\#(Shell.quote(programs.setsid))
        flock=\#(Shell.quote(programs.flock))

        refuse() {
            printf 'service: %s\n' "$2" >&2
            exit "$1"
        }

        # The moment a process began, in clock ticks since boot: with it a pid names one process for ever. Fails for a
        # process that is gone or dead and not yet reaped. The name in parentheses may hold anything, so cut it off.
        began() {
            stat=$(cat "/proc/$1/stat" 2>/dev/null) || return 1
            set -- ${stat##*) }
            case $1 in Z | X) return 1 ;; esac
            printf '%s' "${20}"
        }

        running() {
            [ -s "$pidfile" ] && read -r pid since <"$pidfile" && [ "$(began "$pid")" = "$since" ]
        }

        start() {
            if running; then
                echo "$name on $host is running (pid $pid)"
                return 0
            fi
            sh "$daemon" check || exit $?
            # Its own session, so that the end of the login that started it does not end it.
            "$setsid" sh "$daemon" run </dev/null >>"$home/log/$name.log" 2>&1 9>&- &
            pid=$!
            since=$(began "$pid") || refuse 1 "$name on $host exited immediately; see $home/log/$name.log"
            echo "$pid $since" >"$pidfile.new" && mv "$pidfile.new" "$pidfile" || refuse 1 "cannot write $pidfile"
            echo "$name on $host started (pid $pid)"
        }

        stop() {
            if ! running; then
                rm -f "$pidfile"
                echo "$name on $host is not running"
                return 0
            fi
            # CONT lets a frozen process take its TERM, as systemd does.
            kill -TERM "$pid" 2>/dev/null
            kill -CONT "$pid" 2>/dev/null
            case $name in
                kafka*) grace=\#(hasRealKafka ? Self.kafkaGraceTenths : Self.graceTenths) ;;
                *) grace=\#(Self.graceTenths) ;;
            esac
            tenths=0
            while running; do
                [ "$tenths" -eq "$grace" ] && kill -KILL "$pid" 2>/dev/null
                [ "$tenths" -lt $((grace + 50)) ] || refuse 1 "$name on $host (pid $pid) cannot be killed"
                sleep 0.1
                tenths=$((tenths + 1))
            done
            rm -f "$pidfile"
            echo "$name on $host stopped"
        }

        status() {
            if running; then
                echo "$name on $host is running (pid $pid)"
            else
                echo "$name on $host is not running"
                exit 3
            fi
        }

        # Prints the state as 'systemctl show' does. Only 'stop' removes the pid file, so any other end is a crash.
        # The real exit status is unknown, because no process waits for the daemon.
        show() {
            if running; then
                printf '%s\n' ActiveState=active SubState=running
                LC_ALL=C date -u -r "$pidfile" '+ExecMainStartTimestamp=%a %F %T UTC'
            elif [ -e "$pidfile" ]; then
                printf '%s\n' ActiveState=failed Result=unexpected-exit ExecMainStatus=1
            else
                printf '%s\n' ActiveState=inactive Result=success ExecMainStatus=143
            fi
        }

        [ $# -eq 2 ] || refuse 2 'usage: service NAME start|stop|restart|status|show|logs'
        name=$1
        host=${SELFHEAL_LAB_HOST:-}
        [ -n "$host" ] || refuse 2 'SELFHEAL_LAB_HOST is not set, so this is not a lab host'
        case $host in *[!a-z0-9]*) refuse 2 "'$host' is not a lab host" ;; esac
        case $name in '' | *[!a-z0-9_]*) refuse 4 "'$name' is not a service" ;; esac
        home=$lab/hosts/$host
        [ -d "$home" ] || refuse 2 "'$host' is not a lab host"
        daemon=$home/services/$name
        [ -f "$daemon" ] || refuse 4 "$host has no service '$name'"
        pidfile=$home/run/$name.pid

        SELFHEAL_LAB=$lab
        HOME=$home/home
        export SELFHEAL_LAB SELFHEAL_LAB_HOST HOME
        cd "$home" || refuse 1 "cannot enter $home"
        umask 077

        # One caller at a time. The daemon must not inherit the lock, or it could never be stopped.
        exec 9>"$home/run/$name.lock"
        "$flock" 9 || refuse 1 "cannot lock $home/run/$name.lock"

        # The ledger records every request, so that tests can compare it with the engine's journal.
        case $2 in
            start | stop | restart) printf '%s %s %s %s\n' "$(date +%s.%N)" "$host" "$name" "$2" >>"$lab/ledger" ;;
        esac

        case $2 in
            start) start ;;
            stop) stop ;;
            restart) stop && start ;;
            status) status ;;
            show) show ;;
            logs) tail -n 200 "$home/log/$name.log" ;;
            *) refuse 2 "'$2' is not one of start, stop, restart, status, show, logs" ;;
        esac

        """#
    }

    /// Returns a daemon script, in which `check` tests the prerequisites and `run` executes the daemon.
    static func daemon(
        title: String,
        needs: [(path: String, package: String)],
        command: [String]
    ) -> String {
        let checks = needs.map { path, package in
            """
            [ -r \(Shell.quote(path)) ] || missing \(Shell.quote(path)) \(Shell.quote(package))

            """
        }
        return #"""
            #!/bin/sh
            # \#(title). Only the service command runs this script.
            missing() {
                printf 'service: %s is missing; install it with: apt-get install %s\n' "$1" "$2" >&2
                exit 5
            }
            \#(checks.joined())[ "$1" = run ] || exit 0
            exec \#(command.map(Shell.quote).joined(separator: " "))

            """#
    }
}

/// Quoting for POSIX sh.
enum Shell {
    static func quote(_ word: String) -> String {
        "'" + word.split(separator: "'", omittingEmptySubsequences: false).joined(separator: #"'\''"#) + "'"
    }
}
