// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The scripts that make a login to a Kafka lab's host look like a login to a machine of its own.
enum HostLogin {
    /// The forced command of sshd.
    ///
    /// A runbook takes one path for all brokers, but the lab's hosts share a file system. So every login starts in its host's
    /// directory, and the generated configuration uses relative paths.
    static func script(layout: Layout) -> String {
        """
        #!/bin/sh
        # Starts every login in its host's directory, with the lab's commands first in PATH.
        cd "\(layout.hosts)/$SELFHEAL_LAB_HOST" || exit 255
        export PATH="\(layout.serviceDirectory):$PATH"
        [ ! -f \(Shell.quote(layout.kafkaEnvironment)) ] || . \(Shell.quote(layout.kafkaEnvironment))
        [ -n "${SSH_ORIGINAL_COMMAND+set}" ] || exec "$SHELL"
        exec "$SHELL" -c "$SSH_ORIGINAL_COMMAND"

        """
    }

    /// A `systemctl` for the lab's services, so that a runbook never reaches the units of the real machine.
    static func systemctl(layout: Layout) -> String {
        """
        #!/bin/sh
        # systemctl start|stop|restart|status|is-active|show UNIT, for the services of a lab host.
        case $#:${1:-}:${3:-} in 3:show:--property=*) set -- show "$2" ;; esac
        [ $# -eq 2 ] || { echo 'usage: systemctl start|stop|restart|status|is-active|show UNIT' >&2; exit 2; }
        verb=$1
        [ "$verb" != is-active ] || verb=status
        exec \(Shell.quote(layout.serviceCommand)) "${2%.service}" "$verb"

        """
    }
}
