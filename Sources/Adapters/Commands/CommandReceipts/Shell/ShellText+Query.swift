// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ShellText {
    static let open = ShellText(
        #"""
        h_open() {
            h_host && h_store && h_raise && h_answer opened
        }
        """#
    )

    /// Reports the state of an effect.
    ///
    /// With `h_sealing`, an effect that was never claimed gets a directory that marks it as sealed. A start that is
    /// still in flight is then refused, so a "never" answer stays true.
    static let ask = ShellText(
        #"""
        h_ask() {
            h_host && h_store && h_raise || return
            h_e=$h_s/$h_effect
            h_settle
            if [ "$h_state" = never ]; then
                h_gone && return
                [ "$h_sealing" ] && {
                    if h_err=$(mkdir -m 700 "$h_e" 2>&1); then
                        h_withdraw asked
                    elif [ -d "$h_e" ]; then
                        h_seal asked
                    else
                        h_answer refused unwritable "$h_err"
                        return
                    fi
                    h_settle
                }
            fi
            h_outputs
            h_report
        }
        """#
    )

    /// Waits for the end, sending output from where the caller left off.
    static let attach = ShellText(
        #"""
        h_attach() {
            h_host && h_store && h_raise || return
            h_e=$h_s/$h_effect
            h_follow
            h_outputs
            h_report
        }
        """#
    )
}
