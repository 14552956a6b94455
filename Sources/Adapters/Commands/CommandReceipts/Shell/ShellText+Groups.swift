// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ShellText {
    /// Detects that the login user's groups changed during a command; sshd reads them only once for each connection.
    ///
    /// `usermod` and similar tools replace the account files. The old files stay open on descriptors 7 and 8, which the
    /// command must not inherit. No program is started unless a file was replaced.
    static let groups = ShellText(
        #"""
        h_hold_groups() {
            h_held=
            [ -r /etc/group ] && [ -r /etc/passwd ] && h_held=1 && exec 7</etc/group 8</etc/passwd
        }
        h_groups_changed() {
            [ "$h_held" ] || return
            [ /etc/group -ef /proc/self/fd/7 ] && [ /etc/passwd -ef /proc/self/fd/8 ] && return 1
            set -- grep -Fw -e "${SUDO_USER:-${USER-}}"
            [ "$("$@" <&7; "$@" <&8)" != "$("$@" </etc/group; "$@" </etc/passwd)" ]
        }
        """#
    )
}
