// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ShellText {
    /// Removes receipts that will not be queried again.
    ///
    /// A missing receipt would mean that the command never ran. The run names are therefore flushed to `.swept` before
    /// any receipt is removed, and every verb checks them when it finds no receipt.
    static let sweep = ShellText(
        #"""
        # Whether receipt h_e has no running process and is old enough. If the host cannot determine the age, the engine's decision applies.
        h_over() {
            h_cboot=
            h_look
            case $h_state in
            running | never) return 1 ;;
            stuck) [ -z "$h_living" ] || return 1 ;;
            torn) return 0 ;;
            esac
            [ "$h_cboot" != "$h_boot" ] || [ $((h_now - h_claimed)) -ge "$h_oldest" ]
        }
        # Receipts are sorted by name, so those of one run are adjacent.
        h_list() {
            h_host && h_store && h_raise || return
            h_run= h_found= h_count=0
            for h_e in "$h_s"/*; do
                h_name=${h_e##*/}
                [ "${h_name%%.*}" = "$h_run" ] || { [ -d "$h_e" ] && h_over; } || continue
                [ "${h_name%%.*}" = "$h_run" ] && continue
                h_run=${h_name%%.*}
                [ "$h_skip" = 0 ] || { h_skip=$((h_skip - 1)); continue; }
                h_found="$h_found $h_run"
                h_count=$((h_count + 1))
                [ "$h_count" -lt "$h_most" ] || break
            done
            h_answer stored $h_found
        }
        h_sweep() {
            h_host && h_store && h_raise || return
            h_count=0
            set --
            for h_run in $h_runs; do
                for h_e in "$h_s/$h_run".*; do
                    [ -d "$h_e" ] || continue
                    if [ $# -lt "$h_batch" ] && h_over; then
                        set -- "$@" "${h_e##*/}"
                    else
                        h_count=$((h_count + 1))
                    fi
                done
            done
            [ $# = 0 ] || h_remove "$@" || {
                h_answer refused unwritable "$h_err"
                return
            }
            rm -rf "$h_s"/.gone.*
            h_answer swept $# "$h_count"
        }
        # Remove a receipt atomically, because a partial one would put its command in doubt.
        h_remove() {
            h_err=$(mkdir -p "$h_s/.swept" 2>&1) || return 1
            for h_run in $h_runs; do
                printf '' >"$h_s/.swept/$h_run" || { h_excuse "$h_s/.swept/$h_run"; return 1; }
            done
            h_sync "$h_s/.swept" "$h_s" || return 1
            h_err=$(mkdir "$h_s/.gone.$$" 2>&1 && cd "$h_s" && mv -- "$@" ".gone.$$/" 2>&1) || return 1
            h_forget
        }
        # The names begin with the day on which their run began, so the first are the oldest.
        h_forget() {
            set -- "$h_s/.swept"/*
            [ $# -gt "$h_names" ] || return 0
            h_excess=$(($# - h_names))
            for h_name do
                [ "$h_excess" -gt 0 ] || break
                rm -f "$h_name"
                h_excess=$((h_excess - 1))
            done
            return 0
        }
        """#
    )
}
