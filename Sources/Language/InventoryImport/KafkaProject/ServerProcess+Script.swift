// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ServerProcess {
    /// Describes up to 64 processes whose main class matches the first argument, and changes nothing.
    ///
    /// It prints lines of `key=value`, and `pid` begins a process. Most of it needs no privileges.
    static let script = #"""
        LC_ALL=C
        export LC_ALL
        unset GREP_OPTIONS
        exec 2>/dev/null
        say() { printf '%s=%s\n' "$1" "$2" | head -n 1; }
        words() { tr '\n\000' ' \n' <"/proc/$1/cmdline"; }
        after() { words "$1" | awk -v word="^($2)\$" 'found { print; exit } $0 ~ word { found = 1 }'; }
        status() { awk -v key="$2:" '$1 == key { print $2 }' "/proc/$1/status"; }
        account() { getent passwd "$(status "$1" Uid)" | cut -d: -f"$2"; }
        unit_of() {
            sed -nE 's,^[0-9]+:(name=systemd)?:(/[^/]+\.slice)*/([^/]+\.service)(/.*)?$,\3,p' "/proc/$1/cgroup" | head -n 1
        }
        absolute() {
            case $1 in
            '' | /*) printf '%s\n' "$1" ;;
            *) cwd=$(readlink "/proc/$pid/cwd") && printf '%s\n' "${cwd%/}/$1" ;;
            esac
        }
        for pid in $(grep -lzxE "$1" /proc/[0-9]*/cmdline | cut -d/ -f3 | head -n 64); do
            say pid "$pid"
            engine='' monitor=$pid
            for _ in 1 2 3 4 5 6 7 8; do
                monitor=$(status "$monitor" PPid)
                case $(status "$monitor" Name) in
                conmon)
                    engine=podman
                    say container "$(after "$monitor" '-n|--name')"
                    say engine_user "$(account "$monitor" 1)"
                    break ;;
                containerd-shim*)
                    engine=docker
                    say container "$(docker inspect --format '{{.Name}}' -- "$(after "$monitor" -id)" | tr -d /)"
                    say engine_user "$(id -un)"
                    break ;;
                esac
            done
            say engine "$engine"
            main=$pid root=''
            [ -z "$engine" ] || main=$monitor root=/proc/$pid/root
            unit=$(unit_of "$main")
            say unit "$unit"
            [ "$(systemctl show --property=MainPID -- "$unit")" != "MainPID=$main" ] || say main yes
            say user "$(account "$pid" 1)"
            home=$(account "$pid" 6)
            [ "$(stat -L -c %u -- "$home")" != "$(status "$pid" Uid)" ] || say home "$home"
            config=$(absolute "$(after "$pid" "$1")")
            say config "$config"
            say id "$(sed -nE 's/^ *(node\.id|broker\.id|clientPort) *[=:] *([0-9]+).*/\2/p' "$root$config" | tail -n 1)"
            # Kafka's start script builds the class path from its own directory.
            jars=$(after "$pid" '-cp|-classpath' | tr : '\n')
            bin=$(printf '%s\n' "$jars" | sed -nE 's,/\.\./(libs|share/java/kafka)/.*,,p' | head -n 1)
            [ -n "$bin" ] || bin=$(printf '%s\n' "$jars" | sed -nE 's,/libs/(\*|kafka[^/]*)$,/bin,p' | head -n 1)
            say bin "$(absolute "$bin")"
        done
        """#
}
