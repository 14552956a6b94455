// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Reads the state of one receipt and sends its output. A receipt is a directory with these files:
//
//     claim       v1 claimed TERM BOOT UPTIME PID BIRTH .        the process that claimed it
//     pid         v1 SUPERVISOR BIRTH LEADER BIRTH WATCHER .     written just before the command starts,
//                 v1 sealed WHY BOOT UPTIME 0 .                  or by a process that prevents the start
//     own.N       the same line, before the local supervisor's process N linked it to `pid`; own.0 if preallocated
//     sealed      empty; stands in for a seal that a full disk has no room for, and counts only while `pid` is empty
//     out, err    the command's output; `.head` and `.tail` are added once it has been truncated
//     room        empty; it was filled once to check for free space
//     stop        v1 timeout|stopped UPTIME GRACE .              a stop was requested
//     stuck       PID:USER:PROGRAM ...                           descendants that survived KILL or detached; may be empty
//     .swept/RUN  next to the receipts: the run has ended, and some of its receipts were removed
//     status      v1 CODE exited|timeout|stopped UPTIME .        the command has ended
//     status.new  space that is reserved for `status`, in case the disk fills up
//
// The directory decides which process may start the command, and the first line of `pid` decides whether it starts. A
// process can prevent the start by writing that line, which makes "never" a guarantee instead of an observation. An empty
// file cannot settle a race, so only the process that created the directory, or that would execute the command, may
// create `sealed`.
//
// The final full stop distinguishes a complete line from a torn one. A busy disk can stall a process between creating a
// file and writing to it, and the connection may be cut in that interval.

extension ShellText {
    /// Creates a receipt file with one line, or fails if it exists.
    static let taking = ShellText(
        #"""
        h_take() {
            set -C
            printf '%s .\n' "$2" >"$h_e/$1"
            h_took=$?
            set +C
            return $h_took
        }
        # Succeeds if $1 becomes the first line of `pid`. Appending is atomic, so racing processes agree on that line.
        h_own() {
            [ ! -s "$h_e/pid" ] && printf '%s .\n' "$1" >>"$h_e/pid" &&
                read -r h_first <"$h_e/pid" && [ "$h_first" = "$1 ." ]
        }
        # The input is no longer needed, and may contain secrets.
        h_seal() { h_own "v1 sealed $1 $h_boot $h_now 0" && rm -f "$h_e/in"; }
        # Seals a receipt whose directory this process created, even on a full disk.
        h_withdraw() { h_seal "$1" || { [ ! -s "$h_e/pid" ] && printf '' >"$h_e/sealed"; }; }
        """#
    )

    static let receipt = ShellText(
        #"""
        h_status() {
            h_code= h_how= h_dot=
            [ -e "$h_e/status" ] && read -r h_v h_code h_how h_at h_dot <"$h_e/status"
            [ "$h_dot" = . ]
        }
        # Sets h_state. Checks the processes before the status, because they write the status before they exit.
        h_look() {
            h_why= h_claimed= h_code= h_begun= h_living= h_dot=
            [ -d "$h_e" ] || { h_state=never; return; }
            h_state=torn
            if [ -s "$h_e/pid" ]; then
                read -r h_v h_boss h_bossbirth h_lead h_leadbirth h_watcher h_dot <"$h_e/pid"
                [ "$h_dot" = . ] || return 0
                [ "$h_boss" = sealed ] && {
                    h_state=sealed h_why=$h_bossbirth h_cboot=$h_lead h_claimed=$h_leadbirth
                    return
                }
                h_begun=1 h_dot=
            elif [ -e "$h_e/sealed" ]; then
                h_state=sealed h_why=disk-full
                return
            fi
            [ -e "$h_e/claim" ] && read -r h_v h_kind h_cterm h_cboot h_claimed h_cpid h_cbirth h_dot <"$h_e/claim"
            [ "$h_dot" = . ] || return 0
            [ "$h_cboot" = "$h_boot" ] || { h_status; h_state=rebooted; return; }
            if [ "$h_begun" ]; then
                h_alive "$h_boss" "$h_bossbirth" && h_living=1
                h_alive "$h_lead" "$h_leadbirth" && h_living=1
            elif h_alive "$h_cpid" "$h_cbirth"; then
                h_living=1
            elif [ -s "$h_e/pid" ]; then
                # It appeared between the two checks.
                h_look
                return
            else
                h_state=abandoned
                return
            fi
            if [ -e "$h_e/stuck" ]; then
                h_state=stuck
            elif h_status; then
                h_state=done
            elif [ "$h_living" ]; then
                h_state=running
            else
                h_state=lost
            fi
        }
        # Polls until the state is known. An incomplete receipt gets two seconds, and is then sealed so that it cannot start.
        h_settle() {
            h_tries=0
            while :; do
                h_look
                case $h_state in
                torn) [ "$h_tries" != 20 ] || h_seal unclaimed ;;
                abandoned) h_seal lost ;;
                *) return ;;
                esac
                [ "$h_tries" -lt 40 ] || return
                h_tries=$((h_tries + 1))
                h_nap
            done
        }
        # Whether receipts of this run have been pruned on this host.
        h_swept() { [ -e "$h_s/.swept/${h_effect%%.*}" ]; }
        # Responds if a missing receipt does not prove that the command never ran.
        h_gone() {
            [ "$h_aged" ] || h_swept || return 1
            h_answer doubt swept
        }
        h_report() {
            case $h_state in
            never) h_answer never no ;;
            sealed) h_answer never "$h_why" ;;
            running) h_clock; h_answer running $((h_now - h_claimed)) ;;
            done) h_answer done "$h_code" "$h_how" ;;
            rebooted) h_answer doubt rebooted "$h_code" ;;
            stuck)
                h_how= h_names=
                read -r h_v h_how h_rest <"$h_e/stop"
                read -r h_names <"$h_e/stuck"
                h_answer doubt stuck "${h_how:-stopped}" "$h_names"
                ;;
            *) h_answer doubt "$h_state" ;;
            esac
        }
        """#
    )

    /// Sends output: the first `h_keep` bytes of each stream as they come, and at the end the last `h_keep` of the rest.
    ///
    /// In between it sends the newest bytes at each poll, which are shown and not kept.
    static let output = ShellText(
        #"""
        h_size() { h_bytes=0; [ -s "$1" ] && h_bytes=$(($(wc -c <"$1"))); }
        h_emit() {
            h_f=$h_e/$1
            [ -e "$h_f.head" ] && h_f=$h_f.head
            h_size "$h_f"
            [ "$h_bytes" -gt "$h_keep" ] && h_bytes=$h_keep
            eval "h_sent=\$h_sent_$1"
            [ "$h_bytes" -gt "$h_sent" ] || return 0
            h_say "$1"
            if [ "$h_sent" = 0 ]; then
                head -c "$h_bytes" "$h_f"
            else
                tail -c "+$((h_sent + 1))" "$h_f" | head -c "$((h_bytes - h_sent))"
            fi
            # After a newline the client waits for our marker. Without it, the last line would appear only when the command ends.
            h_say "$1"
            eval "h_sent_$1=$h_bytes"
            # The file was truncated during the read, so the data may be wrong. Restart from the part that is kept.
            [ "$h_f" = "$h_e/$1" ] && [ -e "$h_f.head" ] && {
                h_say "restart $1"
                eval "h_sent_$1=0"
                h_emit "$1"
            }
            return 0
        }
        # Reads how many bytes were removed from a stream's file. That is unknown during a removal.
        h_removed() {
            h_cut=0
            [ -e "$h_e/$1.cut" ] || [ -e "$h_e/$1.head" ] || return 0
            h_cut=
            read -r h_cut <"$h_e/$1.cut"
        }
        h_show() {
            h_emit "$1"
            eval "h_sent=\$h_sent_$1 h_from=\${h_shown_$1:-$h_keep}"
            [ "$h_sent" -ge "$h_keep" ] && h_removed "$1" || return 0
            h_size "$h_e/$1"
            h_before=$h_cut h_total=$((h_cut + h_bytes)) h_most=$((h_keep < \#(ReceiptOutput.recentLimit) ? h_keep : \#(ReceiptOutput.recentLimit)))
            [ "$h_from" -ge "$h_cut" ] || h_from=$h_cut
            [ $((h_total - h_from)) -le "$h_most" ] || h_from=$((h_total - h_most))
            [ "$h_total" -gt "$h_from" ] || return 0
            h_say "recent $h_from $1"
            tail -c "+$((h_from - h_cut + 1))" "$h_e/$1" | head -c "$((h_total - h_from))"
            h_removed "$1" && [ "$h_cut" = "$h_before" ] || { h_say "$1"; return 0; }
            h_say intact
            eval "h_shown_$1=$h_total"
        }
        h_finish() {
            h_emit "$1"
            h_f=$h_e/$1
            if [ -e "$h_f.head" ]; then
                h_size "$h_f"
                if h_removed "$1"; then h_say "gap $((h_cut + h_bytes)) $1"; else h_say "gap $1"; fi
                { cat "$h_f.tail"; head -c "$h_bytes" "$h_f"; } | tail -c "$h_keep"
            elif [ "$h_bytes" -ge "$h_keep" ]; then
                # h_emit stopped at the limit, so there may be more.
                h_size "$h_f"
                [ "$h_bytes" -gt "$h_keep" ] || return 0
                if [ "$((h_bytes - h_keep))" -le "$h_keep" ]; then
                    h_say "$1"
                    h_from=$h_keep
                    eval "[ \$h_sent_$1 -gt $h_keep ] && h_from=\$h_sent_$1"
                    tail -c "+$((h_from + 1))" "$h_f" | head -c "$h_keep"
                else
                    h_say "gap $h_bytes $1"
                    tail -c "+$((h_bytes - h_keep + 1))" "$h_f" | head -c "$h_keep"
                fi
            fi
        }
        # Each poll starts several processes, so poll less often after two seconds.
        h_slower() {
            h_looks=$((h_looks + 1))
            [ "$h_looks" = 20 ] && h_tick=0.5
        }
        # Writing a frame fails if the connection is gone. The output is then kept for the next query.
        h_wipe() {
            [ "$h_wiping" ] && h_say out && rm -f "$h_e/out" "$h_e/err" "$h_e"/out.* "$h_e"/err.*
        }
        # Sends output until the command ends or the wait times out.
        h_follow() {
            h_clock
            h_until=$((h_now + h_patience))
            h_seen= h_looks=0
            while h_settle; [ "$h_state" = running ] && [ "$h_now" -lt "$h_until" ]; do
                h_seen=1
                [ "$h_keep" -gt 0 ] && { h_show out; h_show err; }
                h_slower
                h_nap
                h_clock
            done
            h_tick=
            [ "$h_seen" ] && [ "$h_state" = never ] && h_state=receipt
        }
        h_outputs() {
            [ "$h_keep" -gt 0 ] || return 0
            case $h_state in
            done | lost | stuck | rebooted) h_finish out; h_finish err; h_wipe ;;
            running) h_emit out; h_emit err ;;
            esac
        }
        """#
    )
}
