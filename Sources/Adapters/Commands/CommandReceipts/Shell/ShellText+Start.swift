// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ShellText {
    /// Claims the effect and starts the command.
    ///
    /// The order matters. The term is written before the claim and read again after it, so if two engines race, either
    /// the older sees the newer term or the newer sees the older's claim. The claim is flushed before the command
    /// starts, so it survives a power loss. The deadline and the term are checked last, because the flush may be slow.
    static let start = ShellText(
        #"""
        h_start() {
            h_host && h_store && h_raise || return
            h_e=$h_s/$h_effect
            if [ ! -e "$h_e" ]; then
                # A run whose receipts were pruned has ended, so this request is stale.
                h_swept && { h_answer refused sealed swept; return; }
                h_spent && { h_answer refused budget; return; }
                [ -z "$h_directory" ] || CDPATH= cd "$h_directory" >/dev/null || {
                    h_answer refused directory "$(cd "$h_directory" 2>&1)"
                    return
                }
                if h_claim; then
                    h_launch
                    return
                elif [ "$h_refused" ]; then
                    return
                fi
            fi
            h_follow
            h_outputs
            case $h_state in
            sealed) h_answer refused sealed "$h_why" ;;
            never) h_answer doubt receipt ;;
            *) h_report ;;
            esac
        }
        # The budget counts from arrival, on the host's clock. A deadline on that clock also covers the time in transit.
        h_spent() {
            h_clock
            h_end=$((h_arrived + h_budget))
            if [ "$h_deadline" ]; then
                [ "$h_deadlineboot" = "$h_boot" ] || return 0
                [ "$h_deadline" -lt "$h_end" ] && h_end=$h_deadline
            fi
            [ "$h_now" -ge "$h_end" ]
        }
        # Fails with h_refused set if it has responded, and with h_refused unset if another claim exists.
        h_claim() {
            h_refused=
            mkdir -m 700 "$h_e" || {
                [ -d "$h_e" ] && return 1
                h_err=$(mkdir -m 700 "$h_e" 2>&1)
            } || {
                [ -d "$h_e" ] && return 1
                h_refused=1
                h_answer refused unwritable "$h_err"
                return 1
            }
            h_take claim "v1 claimed $h_term $h_boot $h_arrived $$ $h_ownbirth"
            h_cpid= h_dot=
            read -r h_v h_kind h_cterm h_cboot h_claimed h_cpid h_cbirth h_dot <"$h_e/claim"
            [ "$h_dot" = . ] && [ "$h_cpid" != "$$" ] && return 1
            # Reserve space for the status now, in case the disk fills up later.
            h_err=
            [ "$h_dot" = . ] && printf '%-63s\n' . >"$h_e/status.new" && h_input && h_room &&
                h_sync "$h_e/claim" "$h_e" "$h_s" && return
            h_refused=1
            [ "$h_err" ] || h_excuse "$h_e/excuse"
            rm -rf "$h_e"
            h_answer refused unwritable "$h_err"
            return 1
        }
        # Checks that `pid` will fit, so that a nearly full disk is refused with the system's error.
        h_room() {
            printf '%8192s' '' >>"$h_e/room" && printf '' >"$h_e/room"
        }
        # The last check before the command starts.
        h_launch() {
            h_highest
            h_why=
            h_spent && h_why=budget
            [ "$h_top" -gt "$h_term" ] && h_why=term
            [ "$h_why" ] && h_withdraw "$h_why" && {
                rm -f "$h_e/in" "$h_e/status.new"
                case $h_why in
                term) h_answer refused term "$h_top" ;;
                budget) h_answer refused budget ;;
                esac
                return
            }
            # Only an empty `pid` proves that the command did not start. A missing one may have been removed since.
            h_reserved=
            printf '' >>"$h_e/pid" && h_reserved=1
            h_hold_groups
            h_watched
            h_groups_changed && h_say groups
            # The state cannot be "never" or "running" here: the command started and its supervisor has exited.
            if [ ! -s "$h_e/pid" ]; then
                [ -e "$h_e/pid" ] || [ -z "$h_reserved" ] || { h_answer doubt receipt; return; }
                h_seal launch
            fi
            h_settle
            case $h_state in
            sealed) h_answer refused sealed "$h_why" ;;
            never) h_answer doubt receipt ;;
            *) h_report ;;
            esac
        }
        # Runs the supervisor in the foreground, because a shell's background jobs ignore INT and QUIT.
        h_watched() {
            {
                exec 7<&- 8<&-
                h_environment
                h_command exec setsid sh -c 'eval "$SELFHEAL_SUPERVISE"' "selfheal-$h_effect" \
                    "$h_e" "$h_keep" "$h_end" "$h_grace"
            } | h_relay
        }
        # Sends the output. The input has one line if the command outlasts the watcher's first sleep, and ends when the
        # supervisor exits. A quick command therefore needs no polling.
        h_relay() {
            [ "$h_keep" -gt 0 ] || return 0
            h_streamer=
            if read -r h_rest; then
                trap '' TERM
                h_stream &
                h_streamer=$!
                trap - TERM
                read -r h_rest
            fi
            if [ ! -s "$h_e/status" ]; then
                [ "$h_streamer" ] && kill -s KILL "$h_streamer" && wait "$h_streamer"
                h_say 'restart out'
                h_say 'restart err'
                h_settle
                h_outputs
                return
            fi
            if [ "$h_streamer" ]; then
                kill -s TERM "$h_streamer"
                wait "$h_streamer"
            else
                h_finish out
                h_finish err
            fi
            h_wipe
        }
        # Polls the output until it gets TERM.
        h_stream() {
            h_over= h_looks=0 h_tick=0.1
            trap 'h_over=1' TERM
            until h_show out; h_show err; [ "$h_over" ] || [ -s "$h_e/status" ] || [ ! -e "/proc/$$" ]; do
                sleep "$h_tick" >/dev/null &
                wait "$!" || [ "$h_over" ] || h_tick=1 h_looks=20
                h_slower
            done
            h_finish out
            h_finish err
        }
        """#
    )

    /// Supervises the command independently of the connection: runs it in its own session, enforces its timeout and
    /// records its end.
    ///
    /// The arguments are the receipt directory, the bytes kept per stream, the deadline on the host's clock, the grace
    /// period and the command. Standard output is the pipe to `h_relay`, which no process may hold after the supervisor.
    static let supervise = ShellText(
        #"""
        unset SELFHEAL_SUPERVISE
        h_e=$1 h_keep=$2 h_end=$3 h_grace=$4
        shift 4
        [ -e "$h_e/in" ] && exec <"$h_e/in" && rm -f "$h_e/in"
        # The wake-up signal must not kill the watcher before it has set its trap.
        trap '' USR1
        h_watch &
        h_watcher=$!
        trap - USR1
        h_clock
        h_launched=$h_now
        setsid sh -c 'eval "$SELFHEAL_RUN"' selfheal "$h_e" "$h_watcher" "$@" >/dev/null 3>>"$h_e/out" 4>>"$h_e/err"
        h_code=$?
        h_boss=
        [ -e "$h_e/pid" ] && read -r h_v h_boss h_bossbirth h_lead h_leadbirth h_rest <"$h_e/pid"
        [ "$h_boss" = "$$" ] || { kill -s KILL "$h_watcher"; exit 1; }
        h_how=exited
        if [ -e "$h_e/stop" ]; then
            # The watcher is killing the descendants, and exits when they are gone.
            wait "$h_watcher"
            h_ended=$?
            h_read_stop
            [ "$h_ended" = 0 ] || h_end_session "$h_lead" "$h_leadbirth" "$h_grace" || h_give_up
        else
            # Use KILL, because the parent may have left TERM blocked. The last sleep exits on its own.
            kill -s KILL "$h_watcher"
        fi
        h_clock
        { h_left_nothing || { h_trim_leftovers & }; } 5>>"$h_e/out" 6>>"$h_e/err"
        # Renaming needs another program, so the reserved space is used only on a full disk.
        h_line="v1 $h_code $h_how $h_now ."
        printf '%s\n' "$h_line" >"$h_e/status"
        if [ -s "$h_e/status" ]; then
            printf '' >"$h_e/status.new"
        else
            printf '%-63s\n' "$h_line" 1<>"$h_e/status.new" && mv -f "$h_e/status.new" "$h_e/status"
        fi
        """#
    )

    /// Runs beside the supervisor, and once a second checks the deadline and truncates oversized output.
    static let watch = ShellText(
        #"""
        h_watch() {
            h_cap=$((h_keep * 8 + 65536)) h_pause=10
            trap '' PIPE
            while :; do
                # A signal makes `read` fail, so the wake-up signal is handled only during the sleep.
                trap '' USR1
                h_clock
                h_left=$((h_end - h_now))
                [ "$h_left" -gt 0 ] || [ -e "$h_e/stop" ] || h_take stop "v1 timeout $h_now $h_grace"
                trap ':' USR1
                [ -e "$h_e/stop" ] && break
                [ "$h_left" -lt "$h_pause" ] || h_left=$h_pause
                case $h_left in
                ?) sleep "0.0$h_left" & ;;
                ??) sleep "0.$h_left" & ;;
                *) sleep 1 & ;;
                esac >/dev/null
                wait "$!"
                h_slept=$?
                trap '' USR1
                [ "$h_slept" = 0 ] || [ "$h_slept" -gt 128 ] || sleep 1 >/dev/null
                # Truncating can lose what is written meanwhile, so the first second is spared.
                [ "$h_pause" = 10 ] || { h_trim out; h_trim err; }
                h_lasting
                # The timeout still applies if the supervisor has died.
                h_stat "$$" || { read -r h_v h_boss h_bossbirth h_lead h_leadbirth h_rest <"$h_e/pid" &&
                    h_alive "$h_lead" "$h_leadbirth"; } || exit
            done
            trap '' USR1
            h_lasting
            # The command has not started, so prevent it.
            read -r h_boot </proc/sys/kernel/random/boot_id
            h_seal budget && exit 0
            h_tries=0 h_dot=
            until read -r h_v h_boss h_bossbirth h_lead h_leadbirth h_rest h_dot <"$h_e/pid"; [ "$h_dot" = . ]; do
                [ "$h_tries" -lt 20 ] || exit
                h_tries=$((h_tries + 1))
                h_nap
            done
            [ "$h_boss" = sealed ] && exit 0
            h_read_stop
            h_end_session "$h_lead" "$h_leadbirth" "$h_grace" && exit 0
            h_give_up
            # The supervisor is waiting for an unkillable process, so do not wait for the supervisor.
            h_alive "$h_lead" "$h_leadbirth" && kill -s KILL "$$"
            exit 0
        }
        h_give_up() {
            h_names=$(h_survivors)
            printf '%s\n' "$h_names" >"$h_e/stuck"
        }
        # Asks h_relay, once, to poll the output, and leaves the pipe to the supervisor.
        h_lasting() {
            h_pause=100
            echo
            exec >/dev/null
        }
        # The process that requested the stop may still be writing the reason.
        h_read_stop() {
            h_tries=0 h_dot= h_default=$h_grace
            until read -r h_v h_how h_at h_grace h_dot <"$h_e/stop"; [ "$h_dot" = . ]; do
                [ "$h_tries" -lt 20 ] || { h_how=stopped h_grace=$h_default; return; }
                h_tries=$((h_tries + 1))
                h_nap
            done
        }
        # The command appends, so truncating its file is safe and sends it no signal.
        h_trim() {
            h_f=$h_e/$1
            [ -s "$h_f" ] && h_bytes=$(($(wc -c <"$h_f"))) && [ "$h_bytes" -gt "$h_cap" ] || return 0
            # The file `.cut` counts the removed bytes. It is empty meanwhile, so that a reader notices the change.
            h_cut=0
            [ -e "$h_f.cut" ] && { read -r h_cut <"$h_f.cut" || h_cut=; }
            printf '' >"$h_f.cut"
            [ -e "$h_f.head" ] || { head -c "$h_keep" "$h_f" >"$h_f.new" && mv -f "$h_f.new" "$h_f.head"; }
            tail -c "$h_keep" "$h_f" >"$h_f.new" && mv -f "$h_f.new" "$h_f.tail"
            printf '' >"$h_f"
            [ -z "$h_cut" ] || echo "$((h_cut + h_bytes))" >"$h_f.cut"
        }
        """#
    )

    /// Keeps cutting the output files for as long as a process that the command left running writes to them.
    ///
    /// It has the files on descriptors 5 and 6, so it can still cut them after they were removed.
    static let leftovers = ShellText(
        #"""
        # Reading all of /proc costs more than the rest of a receipt. After a short command, only the process ids that
        # the kernel has given out since its start can be leftovers.
        h_left_nothing() {
            read -r h_rest h_rest h_rest h_rest h_newest </proc/loadavg || return 1
            [ $((h_now - h_launched)) -le 100 ] && [ "$h_newest" -ge "$h_lead" ] &&
                [ $((h_newest - h_lead)) -le 1000 ] || return 1
            while [ "$h_newest" -gt "$h_lead" ]; do
                [ -e "/proc/$h_newest" ] && h_writes "/proc/$h_newest" && return 1
                h_newest=$((h_newest - 1))
            done
            return 0
        }
        h_trim_leftovers() {
            exec >/dev/null
            h_cap=$((h_keep * 8 + 65536)) h_writer=/none
            while h_writes "$h_writer" || h_find_writer; do
                sleep 2 </dev/null 5>&- 6>&-
                if [ -e "$h_e/out" ]; then h_trim out; else printf '' >/proc/self/fd/5; fi
                if [ -e "$h_e/err" ]; then h_trim err; else printf '' >/proc/self/fd/6; fi
            done
        }
        h_writes() {
            [ "$1/fd/1" -ef /proc/self/fd/5 ] || [ "$1/fd/2" -ef /proc/self/fd/6 ] || [ "$1/fd/2" -ef /proc/self/fd/5 ]
        }
        h_find_writer() {
            for h_writer in /proc/[0-9]*; do
                h_writes "$h_writer" && return
            done
            return 1
        }
        """#
    )

    /// Records its process id and then executes the command in place.
    ///
    /// The arguments are the receipt directory, the watcher and the command. Environment values arrive as `SELFHEAL_1`,
    /// `SELFHEAL_2` and so on. They get their real names only here, where they cannot affect the wrapper.
    static let run = ShellText(
        #"""
        unset SELFHEAL_RUN
        h_e=$1 h_watcher=$2
        shift 2
        h_stat "$PPID"
        h_bossbirth=$h_birth
        h_stat "$$"
        h_own "v1 $PPID $h_bossbirth $$ $h_birth $h_watcher" || {
            [ -s "$h_e/pid" ] || printf '' >"$h_e/sealed"
            exit 1
        }
        export SELFHEAL_COMMAND_ID="$$.$h_birth."
        """#
    )

    static let runEnd = ShellText(#"exec "$@" >&3 2>&4 3>&- 4>&-"#)
}
