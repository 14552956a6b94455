// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension StartConditions {
    enum Obstacle: String {
        case directory
        case program
        case operand
        case unit
        case receipts
        case password
        case denied
        case elevatedProgram
    }

    /// Prints the name of an ``Obstacle`` as its last line, or nothing.
    ///
    /// `command -v` would accept a shell's builtins. Only a sudo that lists its rules is asked about a
    /// command, because a stand-in that ignores options would run it. `sudo -l` accepts a command whose rule
    /// needs a password, so `asks` looks for a rule without one; a rule that it cannot read counts as such.
    static let script = #"""
        has() (
            case $1 in '') exit 0 ;; */*) test -f "$1" && test -x "$1"; exit ;; esac
            IFS=:
            for directory in $PATH; do test -x "$directory/$1" && exit; done
        )
        asks() (
            program=${1%% *} arguments=${1#* } verdict=1 section=defaults
            while read -r word rest; do
                case $section:$word:$rest in
                *:Sudoers:entry* | *:LDAP:Role*) section=rule free= everyone= ;;
                defaults:*!authenticate* | defaults:*exempt_group*) exit 1 ;;
                rule:RunAsUsers::ALL) everyone=1 ;;
                rule:RunAsUsers:*) case ", $rest," in *", $target,"* | *[%#+A-Z]*) ;; *) section=other ;; esac ;;
                rule:Options:*!authenticate*) free=1 ;;
                rule:Commands::) section=commands ;;
                commands::) ;;
                commands:ALL:) if [ "$free" ]; then verdict=1 found=1; elif [ "$everyone" ] || [ -z "$found" ]; then verdict=0; fi ;;
                commands:*)
                    case $word in /*[!/]) case ${program##*/} in ${word##*/}) ;; *) continue ;; esac ;; esac
                    case $mode:$word:$rest in whole:/*:[!^\"]*) case $arguments in $rest) ;; *) continue ;; esac ;; esac
                    if [ "$free" ]; then verdict=1 found=1; elif [ -z "$found" ]; then verdict=0; fi ;;
                esac
            done
            exit $verdict
        )
        if [ "$5" ]; then
            case $5 in /*) receipts=$5 ;; *) receipts=$HOME/$5 ;; esac
            until [ -e "$receipts" ]; do receipts=$(dirname "$receipts"); done
            [ -w "$receipts" ] || { echo receipts; exit; }
        fi
        [ -z "$1" ] || CDPATH= cd -- "$1" >/dev/null || { echo directory; exit; }
        has "$2" || { echo program; exit; }
        [ -e "$4" ] || has "$4" || { echo operand; exit; }
        [ -z "$6" ] || case $(systemctl show --property=LoadState -- "$6" 2>&1) in
        LoadState=not-found) echo unit ;;
        esac
        sudo=$2 mode=$3
        shift 6
        [ "$mode" ] || exit 0
        export LC_ALL=C
        case $("$sudo" -n -l 2>&1) in
        *'may run the following'*) ;;
        *'password is required'*) echo password; exit ;;
        *'not allowed to run sudo'* | *'may not run sudo'*) echo denied; exit ;;
        *) exit ;;
        esac
        [ $# != 0 ] || exit 0
        answer=$("$sudo" -n -l "$@" 2>&1) || case $answer in
        *'command not found'*) echo elevatedProgram; exit ;;
        *) [ "$mode" = part ] || echo denied; exit ;;
        esac
        if [ "$1" = -u ]; then target=$2; else target=root; fi
        [ "$(id -u)" = 0 ] || [ "$target" = "$(id -un)" ] || ! "$sudo" -n -ll | asks "$answer" || echo password
        """#
}
