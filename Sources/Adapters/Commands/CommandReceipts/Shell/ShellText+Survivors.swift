// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ShellText {
    /// Signals the processes that a command runs through its own `sudo`, and names the processes that outlive a stop.
    ///
    /// sudo passes TERM only to its direct child, and cannot pass KILL. The others are signalled as their own user, if
    /// sudoers allows `sh` for that user. `sudo -l` checks that first, because a refused command alerts the administrator.
    static let survivors = ShellText(
        #"""
        # Sets h_uid and h_name. The arguments are not read, because they may contain secrets.
        h_identify() {
            read -r h_name <"/proc/$1/comm" || return
            while read -r h_part h_uid h_rest; do
                [ "$h_part" = Uid: ] && return
            done <"/proc/$1/status"
            return 1
        }
        h_uses_sudo() {
            for h_p in $h_left; do
                h_identify "$h_p" && [ "$h_name" = sudo ] && return
            done
            return 1
        }
        # Sends signal $1 within the command's own session. sudo may be slow, so run this in the background.
        h_signal_others() {
            exec </dev/null >/dev/null 3>&- 4>&-
            h_users= h_targets=
            for h_p in $h_left; do
                ! kill -0 "$h_p" && h_identify "$h_p" && [ "$h_name" != sudo ] &&
                    h_stat "$h_p" && [ "$h_session" = "$h_main" ] || continue
                h_targets="$h_targets $h_p:$h_birth"
                case "$h_users " in *" $h_uid "*) ;; *) h_users="$h_users $h_uid" ;; esac
            done
            # The start time is checked again, because a process id may have been reused while sudo started.
            set -- sh -c 'for p do read -r s <"/proc/${p%:*}/stat" && set -- ${s##*") "} &&
                [ "${20}" = "${p#*:}" ] && kill -s "$0" "${p%:*}"; done' "$1" $h_targets
            for h_uid in $h_users; do
                sudo -n -l -u "#$h_uid" -- "$@" && sudo -n -u "#$h_uid" -- "$@"
            done
        }
        # Prints PID:USER:PROGRAM for the first processes of h_left.
        h_survivors() {
            set -- $h_left
            for h_p in ${1-} ${2-} ${3-} ${4-}; do
                h_identify "$h_p" || continue
                h_user=$(id -nu "$h_uid") || h_user=$h_uid
                printf '%s ' "$h_p:${h_user%% *}:${h_name%%[!A-Za-z0-9._+-]*}"
            done
        }
        """#
    )
}
