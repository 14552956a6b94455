// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The shell programs around the commands of systemd and of container engines.
enum ServiceScripts {
    /// systemd's refusals without and with polkit.
    static let denials = ["Access denied", "nteractive authentication"]
    /// The refusals of sudo, and then those of sudo-rs.
    static let sudoRefusals = [
        "sudo: a password is required", "is not allowed to execute", "not in the sudoers",
        "interactive authentication is required", "afraid I can't do that",
    ]
    /// The line with which ``stopContainer`` reports that the engine has had to kill, or has been slow itself.
    static let graceExpired = "the container has used all of its time to stop"

    /// Returns the seconds that a process gets to stop, which leave a fifth of the step's time for the rest.
    static func stopSeconds(within timeout: Milliseconds) -> String {
        String(max(timeout.count * 4 / 5_000, 1))
    }

    /// Runs its arguments with the verb `$1` and the unit `$2`, and waits up to `$3` seconds for a stopped process.
    ///
    /// First it clears the start limit of a failed unit, which would remove a transient one, and has systemd read a
    /// changed file if sudo allows that. systemd does not wait for the daemon of an init script, or with `KillMode=none`.
    static let send = #"""
        verb=$1 unit=$2 end=$(($(date +%s) + $3)) old=
        shift 3
        facts=$(systemctl show "$unit" --property=ActiveState,Transient,NeedDaemonReload,Type,MainPID,ControlGroup 2>/dev/null)
        fact() { printf '%s\n' "$facts" | sed -n "s/^$1=//p"; }
        group=$(fact ControlGroup)
        processes() {
            for root in '' /unified /systemd; do cat "/sys/fs/cgroup$root$group/cgroup.procs" 2>/dev/null; done
        }
        if [ "$verb" != stop ] && [ "$(fact NeedDaemonReload)" = yes ]; then
            { [ "$1" != sudo ] || sudo -n -l systemctl daemon-reload; } >/dev/null 2>&1 && "$@" daemon-reload 2>/dev/null
        fi
        case $verb:$(fact ActiveState):$(fact Transient) in *start:failed:no) "$@" reset-failed "$unit" 2>/dev/null ;; esac
        case $verb:$group in stop:/* | restart:/*)
            old=$(fact MainPID)
            case $old:$(fact Type) in 0:forking) old=$(processes) ;; 0:*) old= ;; esac ;;
        esac
        "$@" "$verb" "$unit" || exit
        while [ -n "$old" ] && left=$(processes | grep -Fx "$old"); do
            if [ "$(date +%s)" -gt "$end" ]; then
                # A helper may outlive the daemon of an init script.
                [ "$(echo "$left" | wc -w)" -ge "$(echo "$old" | wc -w)" ] || break
                echo "systemd has stopped $unit, but its old processes are still running:" $left >&2
                exit 1
            fi
            sleep 1
        done
        """#

    /// Runs its arguments with the verb `$1` and the container `$2`, which gets `$3` seconds to stop or its own timeout.
    ///
    /// The plain command is sent if that timeout is longer, unlimited or unknown, or if sudo refuses the option.
    static let stopContainer = #"""
        verb=$1 name=$2 seconds=$3 option=
        shift 3
        own=$("$@" container inspect '--format={{json .Config.StopTimeout}}' "$name" 2>/dev/null)
        case $own in null) own=10 ;; *[!0-9]*) own= ;; esac
        if [ -n "$own" ] && [ "$own" -lt "$seconds" ]; then option="-t $seconds"; else seconds=$own; fi
        began=$(date +%s)
        { errors=$(LC_ALL=C "$@" "$verb" $option "$name" 2>&1 >&3 3>&-); status=$?; } 3>&1
        case $option:$status:$errors in
        \#(sudoRefusals.map { "-t*:1:*\"\($0)\"*" }.joined(separator: " | ")))
            "$@" "$verb" "$name"
            status=$? seconds=$own ;;
        *) [ -z "$errors" ] || printf '%s\n' "$errors" >&2 ;;
        esac
        if [ "$status" = 0 ] && [ -n "$seconds" ] && [ $(($(date +%s) - began)) -ge "$seconds" ]; then
            echo '\#(graceExpired)' >&2
        fi
        exit "$status"
        """#

    /// Runs its arguments, a call of `sh`, once: as root if sudo allows that, and otherwise as the login user.
    static let preferRoot = #"""
        if sudo -n sh -c : </dev/null >/dev/null 2>&1; then set -- sudo -n "$@"; fi
        LC_ALL=C exec "$@"
        """#

    /// Runs its arguments where a timeout does not kill them, and waits for their exit status.
    ///
    /// Podman has no daemon. If it is killed during a stop, the container can no longer be started or restarted.
    static let detach = #"""
        exec 3>&1
        status=$(setsid sh -c '"$@" >&3 3>&-; echo "$?"' service "$@" &)
        exit "${status:-125}"
        """#
}
