// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ShellText {
    /// Kills a command and its descendants with TERM and then KILL, and checks that they are gone.
    ///
    /// It follows sessions and not process groups, because a shell with job control puts its children in separate
    /// groups. A child in a session of its own, as under `su`, adds that session. A process that has detached from both
    /// its session and its parent may be a service, so it is left running, and the end is not confirmed.
    static let ending = ShellText([.survivors, .sessions])

    private static let sessions = ShellText(
        #"""
        # Sets h_left to the live processes of session $1, whose leader started at tick $2, and of the sessions in h_below.
        h_members() {
            h_main=$1
            # A session's id is not reused while it has processes, so a different start time means that ours is empty.
            h_stat "$1" && [ "$h_birth" != "$2" ] && h_main=none
            h_scan "$h_main"
            # A scan misses a child whose parent starts it and exits meanwhile. A paused process group can do neither.
            # With `--`, BusyBox sends the signal but reports a failure.
            [ -z "$h_left" ] && [ "$h_main" != none ] && kill -STOP "-$1" || return 0
            h_scan "$1"
            kill -CONT "-$1"
        }
        # A session is forgotten once it is empty, because its id can then be reused.
        h_scan() {
            h_left= h_strays= h_others= h_known=" $1 $h_below " h_below=
            for h_p in /proc/[0-9]*; do
                h_p=${h_p#/proc/}
                h_stat "$h_p" || continue
                case $h_mode in Z | X) continue ;; esac
                case $h_known in
                *" $h_session "*)
                    h_left="$h_left $h_p"
                    [ "$h_group" = "$1" ] || h_strays="$h_strays $h_p"
                    [ "$h_session" = "$1" ] || h_below="$h_below $h_session"
                    ;;
                *) h_others="$h_others $h_parent:$h_session" ;;
                esac
            done
            h_known=$h_below
            for h_p in $h_others; do
                case "$h_left " in *" ${h_p%:*} "*) h_below="$h_below ${h_p#*:}" ;; esac
            done
            [ "$h_known" = "$h_below" ] || h_scan "$1"
        }
        # Succeeds if a process that is younger than the command has its marker variable, or writes to its output; h_p is that process.
        h_detached() {
            for h_p in /proc/[0-9]*; do
                h_stat "${h_p#/proc/}" && [ "$h_birth" -ge "$2" ] || continue
                [ "$h_p/fd/1" -ef "${h_e-}/out" ] || [ "$h_p/fd/2" -ef "${h_e-}/err" ] && return
                while read -r h_part || [ "$h_part" ]; do
                    case $h_part in *"SELFHEAL_COMMAND_ID=$1.$2."*) return 0 ;; esac
                done 2>/dev/null <"$h_p/environ"
            done
            return 1
        }
        # $1 is the session, $2 its leader's start time, $3 the grace period in centiseconds. Succeeds once no descendant is left.
        h_end_session() {
            h_below= h_sudo=
            h_members "$1" "$2"
            h_uses_sudo && h_sudo=1
            [ -z "$h_left" ] || [ "$h_main" = none ] || kill -s TERM -- "-$1"
            for h_p in $h_strays; do kill -s TERM "$h_p"; done
            # A stopped process handles TERM only after it is continued.
            for h_p in $h_left; do kill -s CONT "$h_p"; done
            [ -z "$h_sudo" ] || { h_signal_others TERM & }
            h_clock
            h_until=$((h_now + $3))
            while h_members "$1" "$2"; [ "$h_left" ] && [ "$h_now" -lt "$h_until" ]; do
                h_nap
                h_clock
            done
            h_until=$((h_now + 500)) h_again=0
            while [ "$h_left" ] && [ "$h_now" -lt "$h_until" ]; do
                [ "$h_main" = none ] || kill -s KILL -- "-$1"
                kill -s KILL $h_left
                if [ "$h_sudo" ] && [ "$h_now" -ge "$h_again" ]; then
                    h_again=$((h_now + 200))
                    h_signal_others KILL &
                fi
                h_nap
                h_members "$1" "$2"
                h_clock
            done
            [ -z "$h_left" ] || return 1
            h_detached "$1" "$2" || return 0
            h_left=${h_p#/proc/}
            return 1
        }
        """#
    )

    /// Asks the watcher to stop the command, or stops it directly if there is no watcher.
    static let stop = ShellText(
        #"""
        h_stop() {
            h_host && h_store && h_raise || return
            h_e=$h_s/$h_effect
            [ -e "$h_e" ] || ! h_gone || return
            [ ! -e "$h_e" ] && h_err=$(mkdir -m 700 "$h_e" 2>&1) && h_withdraw stopped
            # A stop can still prevent a command that has not started.
            # After a reboot, `pid` may be missing because it was never flushed.
            h_look
            [ "$h_state" = rebooted ] || h_seal stopped
            h_settle
            [ "$h_state" = running ] && {
                h_clock
                h_take stop "v1 stopped $h_now $h_grace"
                h_nudge || { h_unwatched && return; }
                h_follow
            }
            h_outputs
            case $h_state in
            running) h_answer doubt alive ;;
            never) h_answer refused unwritable "$h_err" ;;
            *) h_report ;;
            esac
        }
        # The local supervisor has no separate watcher.
        h_nudge() {
            h_stat "$h_watcher" || return
            [ "$h_parent" = "$h_boss" ] || [ "$h_watcher $h_birth" = "$h_boss $h_bossbirth" ] || return
            kill -s USR1 "$h_watcher"
        }
        # The supervisor and the watcher were killed, but the command was not. Kill it; its status will not be recorded.
        h_unwatched() {
            h_alive "$h_boss" "$h_bossbirth" && return 1
            if h_end_session "$h_lead" "$h_leadbirth" "$h_grace"; then
                h_answer doubt lost
            else
                h_answer doubt alive stopped "$(h_survivors)"
            fi
        }
        """#
    )
}
