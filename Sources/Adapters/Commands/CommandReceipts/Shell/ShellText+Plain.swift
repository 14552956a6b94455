// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ShellText {
    /// Runs a command in a session of its own and enforces its timeout, without writing to the disk.
    ///
    /// The command, its parent and a timer report through one pipe, and `h_supervise` acts on whichever of exit and timeout comes first.
    /// The command is in the foreground because a shell makes background commands ignore INT and QUIT.
    static let plain = ShellText(
        #"""
        h_say() { printf '\n%s %s\n' "$h_nonce" "$*"; }
        h_answer() {
            h_say "$@"
            if h_groups_changed; then h_say end groups; else h_say end; fi >&4
            h_answered=1
        }
        h_plain() {
            h_setsid=
            [ -z "$h_directory" ] || CDPATH= cd "$h_directory" >/dev/null || {
                h_say directory "$(cd "$h_directory" 2>&1)"
                return
            }
            [ "$h_sleeps" ] || { h_feed >/dev/null; return; }
            command -v setsid >/dev/null && h_setsid=setsid
            [ -z "$h_previous" ] || h_await $h_previous || { h_say busy; return; }
            h_hold_groups
            {
                exec 7<&- 8<&-
                h_time 3>&- 4>&- &
                (h_feed)
                echo "exit $?"
            } | h_supervise
        }
        h_launch() {
            h_environment
            h_command exec $h_setsid sh -c 'eval "$SELFHEAL_RUN"' selfheal "$h_nonce"
        }
        # Gives session $1, whose leader started at tick $2, two seconds to end.
        h_await() {
            h_clock || return 0
            h_until=$((h_now + 200)) h_below=
            while h_members "$1" "$2"; [ "$h_left" ]; do
                [ "$h_now" -lt "$h_until" ] || return 1
                h_nap
                h_clock
            done
        }
        # The second duration is for a sleep that rejects fractions. It runs in the foreground: dash's `wait` hangs if SIGCHLD is blocked.
        h_time() {
            for h_seconds in $h_sleeps; do
                sh -c 'echo "timer $$"; exec sleep "$1" >/dev/null' selfheal "$h_seconds" && { echo timeout; return; }
                [ $? -gt 128 ] && return
            done
        }
        h_supervise() {
            # The command must be killed even if the connection is gone.
            trap '' PIPE
            h_timer= h_lead= h_late= h_answered= h_left=
            while read -r h_event h_first h_second; do
                case $h_event in
                timer) h_timer=$h_first ;;
                timeout) h_timer= h_late=1 ;;
                leader) h_lead=$h_first h_leadbirth=$h_second ;;
                exit)
                    [ "$h_answered" ] || h_answer exited "$h_first"
                    [ "$h_tidy" ] && [ "$h_setsid" ] && [ "$h_lead" ] && kill -s KILL -- "-$h_lead"
                    ;;
                esac
                if [ "$h_answered" ]; then
                    [ "$h_timer" ] && kill -s KILL "$h_timer"
                    h_timer=
                elif [ "$h_late" ] && [ "$h_lead" ]; then
                    if h_kill; then h_answer killed; else h_answer survived "$(h_survivors)"; fi
                fi
            done
            return 0
        }
        # Without setsid or /proc only the command itself is signalled, and its end is not confirmed.
        h_kill() {
            [ "$h_setsid" ] && [ "$h_leadbirth" ] && { h_end_session "$h_lead" "$h_leadbirth" "$h_grace"; return; }
            kill -s TERM "$h_lead" && sleep 1 && kill -s KILL "$h_lead"
            return 1
        }
        """#
    )

    /// Announces the process that is about to become the command.
    ///
    /// If the start marker cannot be written, the caller has given up and the command does not start.
    static let plainRun = ShellText(
        #"""
        unset SELFHEAL_RUN
        h_nonce=$1 h_birth=
        shift
        h_stat "$$"
        echo "leader $$ $h_birth"
        printf '\n%s begin\n' "$h_nonce" >&4
        printf '\n%s started %s\n' "$h_nonce" "$$ $h_birth" >&3 || exit 1
        [ "$h_birth" ] && h_lead=$h_session && { [ "$h_lead" = "$$" ] || h_stat "$h_lead"; } &&
            export SELFHEAL_COMMAND_ID="$h_lead.$h_birth."
        """#
    )
}
