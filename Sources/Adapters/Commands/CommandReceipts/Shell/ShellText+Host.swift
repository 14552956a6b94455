// Selfheal
// SPDX-License-Identifier: Apache-2.0

// The parts of the wrapper that every verb needs: framing, the host's clock and processes, the store and its terms.
//
// All names begin with `h_`, so that they do not overwrite variables that the login environment exports to the command.
// The code needs only POSIX sh, /proc and a few standard Linux utilities.

extension ShellText {
    /// Writes frames, which consist of a line feed, the caller's nonce, a word and a line feed.
    ///
    /// The command cannot know the nonce, so its output cannot be mistaken for a frame.
    ///
    /// The greeting is written together with the first frame, because each write is a separate packet. Code that
    /// changes anything before its first frame sends the greeting first.
    static let framing = ShellText(
        #"""
        h_greeted=
        h_greet() { h_greeted=1; printf '\n%s hello 1\n' "$h_nonce"; }
        h_say() {
            if [ "$h_greeted" ]; then
                printf '\n%s %s\n' "$h_nonce" "$*"
            else
                h_greeted=1
                printf '\n%s hello 1\n\n%s %s\n' "$h_nonce" "$h_nonce" "$*"
            fi
        }
        h_answer() { h_say "answer $*"; }
        """#
    )

    /// Reads the host's clock and its process table without starting a program.
    static let processes = ShellText(
        #"""
        # Centiseconds since boot, including suspended time. Leading zeros would make the number octal.
        h_clock() {
            read -r h_now h_rest </proc/uptime || return 1
            h_now=${h_now%.*}${h_now#*.}
            h_now=${h_now#0}
            h_now=${h_now#0}
            h_now=${h_now:-0}
        }
        # A process name may contain spaces, brackets and newlines, so the fields begin after the last bracket.
        h_stat() {
            h_line=
            { while read -r h_part; do h_line="$h_line $h_part"; done <"/proc/$1/stat"; } 2>/dev/null
            case $h_line in *") "*) ;; *) return 1 ;; esac
            # Removing the longest prefix at once takes quadratic time in dash.
            while case $h_line in *") "*) ;; *) false ;; esac; do h_line=${h_line#*") "}; done
            set -- $h_line
            h_mode=$1 h_parent=$2 h_group=$3 h_session=$4
            shift 19
            h_birth=$1
        }
        # Whether process $1, started at tick $2, is alive. The start time guards against reuse of the process id.
        h_alive() {
            h_stat "$1" || return 1
            [ "$h_birth" = "$2" ] || return 1
            case $h_mode in Z | X) return 1 ;; esac
        }
        # Sets h_err to the system's error for writing $1, which a shell's built-in printf may not report.
        h_excuse() {
            h_err=$(cp /proc/uptime "$1" 2>&1)
            rm -f "$1"
            h_err=${h_err:-$1 could not be written}
        }
        # Some versions of sleep accept only whole seconds.
        h_nap() { sleep "${h_tick:-0.1}" || sleep 1; }
        """#
    )

    /// Refuses hosts that cannot provide the guarantees.
    static let host = ShellText(
        #"""
        h_host() {
            read -r h_boot </proc/sys/kernel/random/boot_id && h_clock && h_stat self || {
                h_answer refused host 'no /proc with boot_id, uptime and stat; receipts need Linux'
                return 1
            }
            h_arrived=$h_now h_ownbirth=$h_birth
            command -v setsid >/dev/null || {
                h_answer refused host 'setsid is not installed'
                return 1
            }
            case $h_folder in
            /*) h_s=$h_folder ;;
            *)
                case ${HOME-} in
                /*) h_s=$HOME/$h_folder ;;
                *) h_answer refused host 'HOME is not set'; return 1 ;;
                esac
                ;;
            esac
        }
        """#
    )

    /// Opens the store and enforces the fencing term.
    ///
    /// Each term is a file named after its number, and the highest one is current, so raising the term needs no lock
    /// and cannot lower it. The previous term is kept, so that a reader whose listing misses the newest file still sees
    /// that one.
    static let store = ShellText(
        #"""
        # Responds with $h_lack if the receipt directory is not the one that the caller expects.
        h_store() {
            h_found=missing
            [ -d "$h_s/.terms" ] && read -r h_found <"$h_s/.incarnation"
            if [ "$h_found" = missing ] && [ "$h_create" ]; then
                h_make || return 1
            fi
            case $h_found in
            missing) h_answer "$h_lack" store missing; return 1 ;;
            "${h_incarnation:-$h_found}") h_say "store $h_found $h_boot $h_now" ;;
            *) h_answer "$h_lack" store "$h_found"; return 1 ;;
            esac
        }
        # Two processes may race here. A hard link creates the file atomically, and only one of them succeeds.
        h_make() {
            h_greet
            h_err=$(
                umask 077
                mkdir -p "$h_s/.terms" 2>&1 && chmod 700 "$h_s" 2>&1
            ) && read -r h_found </proc/sys/kernel/random/uuid &&
                printf '%s\n' "$h_found" >"$h_s/.new.$$" && read -r h_rest <"$h_s/.new.$$" && [ "$h_rest" = "$h_found" ] && {
                h_err=$(ln "$h_s/.new.$$" "$h_s/.incarnation" 2>&1)
                rm -f "$h_s/.new.$$"
                read -r h_found <"$h_s/.incarnation"
            } && h_sync "$h_s/.incarnation" "$h_s" "$h_s/.." && return
            [ "$h_err" ] || h_excuse "$h_s/.new.$$"
            h_answer refused unwritable "$h_err"
            return 1
        }
        # Syncs the named files, or everything if their file system has no fsync for them. Only the name of the
        # system's error tells that from a failed write.
        h_sync() {
            h_err=$(LC_ALL=C sync "$@" 2>&1) && return
            printf '%s\n' "$h_err" | (
                while read -r h_line; do
                    case $h_line in *': Invalid argument') ;; *) exit 1 ;; esac
                done
            ) && sync && h_err=
        }
        h_highest() {
            h_top=0
            for h_t in "$h_s/.terms"/*; do
                h_t=${h_t##*/}
                case $h_t in *[!0-9]*) continue ;; esac
                [ "$h_t" -gt "$h_top" ] && h_top=$h_t
            done
        }
        # Refuses an older term, and persists a newer one before acting or responding under it.
        h_raise() {
            h_highest
            [ "$h_top" -gt "$h_term" ] && { h_answer refused term "$h_top"; return 1; }
            [ -e "$h_s/.terms/$h_term" ] && return
            h_old=
            for h_t in "$h_s/.terms"/*; do
                h_t=${h_t##*/}
                case $h_t in *[!0-9]*) continue ;; esac
                [ "$h_t" -lt "$h_top" ] && h_old="$h_old $h_t"
            done
            h_err=
            printf '' >"$h_s/.terms/$h_term" && h_sync "$h_s/.terms" || {
                [ "$h_err" ] || h_excuse "$h_s/.terms/$h_term"
                h_answer refused unwritable "$h_err"
                return 1
            }
            [ "$h_old" ] && (cd "$h_s/.terms" && rm -f $h_old)
            return 0
        }
        """#
    )
}
