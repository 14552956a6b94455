// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A shell script that inspects a member's disk.
///
/// It is read-only and needs only `sh`, `ls`, `dd`, `tr`, `od`, `sort`, `head`, `tail`, `base64` and `stat` or `wc`, which
/// both coreutils and busybox provide. Logs are preallocated with zeros, so the script finds the last non-empty block by
/// bisection, and sends the log up to there, or only its last part if it is long.
///
/// Names come from globs, because the host's profile can change the output of `ls`. A glob hides a read error, so the
/// exit status of `ls` confirms each directory.
///
/// Every failed command prints a `problem` line, and the output ends with `done`. If `done` is missing or there is any
/// problem, the disk state is unknown.
package enum DiskStateScript {
    /// The maximum output size.
    ///
    /// A caller's read limit must be at least this large.
    package static let outputLimit = 3 << 20

    /// The script's first line of output.
    ///
    /// The number is the format version.
    static let banner = "selfheal-zookeeper-disk 1"
    /// The number of newest logs and snapshots to inspect.
    static let newestLimit = 3

    /// The data directory and the log directory, in this order, as in `zoo.cfg`: without `version-2`.
    ///
    /// They are passed as arguments, never put into the text.
    package static func arguments(dataDirectory: String, logDirectory: String? = nil) -> [String] {
        [dataDirectory, logDirectory ?? dataDirectory]
    }

    /// POSIX sh; run as `sh -s DATA LOG` with this on standard input, or `sh -c TEXT sh DATA LOG`.
    package static let text = #"""
        LC_ALL=C
        export LC_ALL
        set +f
        data=$1
        logs=$2
        block=65536
        log_blocks=17
        whole_snapshot=131072

        problem() {
            printf 'problem %s\n' "$*"
        }

        # Says "absent" only of what is seen to be absent; the caller has looked at the parent.
        state_of() {
            if [ -d "$1" ]; then
                if [ -x "$1" ] && ls -- "$1" >/dev/null 2>&1; then echo ok; else echo unreadable; fi
            elif [ -e "$1" ] || [ -L "$1" ]; then
                echo not-a-directory
            else
                echo absent
            fi
        }

        # The first bytes of a small text file, without anything that could break a line.
        small_text() {
            [ -e "$2" ] || [ -L "$2" ] || return 0
            if [ -f "$2" ] && [ -r "$2" ] && content=$(dd if="$2" bs=64 count=1 2>/dev/null); then
                printf '%s %s\n' "$1" "$(printf '%s' "$content" | tr -c '!-~' '?')"
            else
                problem "cannot read $1"
            fi
        }

        # The names in $2 that are $1, a dot and a zxid: newest first, each after the length of its zxid.
        newest_first() {
            for path in "$2/$1".*; do
                name=${path#"$2/"}
                plain=${name#"$1".}
                plain=${plain%.gz}
                plain=${plain%.snappy}
                case $plain in
                '' | *[!0-9a-f]*) continue ;;
                esac
                printf '%s %s\n' "${#plain}" "$name"
            done | sort -k 1,1nr -k 2,2r
        }

        # The wc of busybox reads the whole file.
        size_of() {
            stat -L -c %s -- "$1" 2>/dev/null || wc -c <"$1"
        }

        # Whether any byte of $3 blocks from block $2 on is not zero, in a file of $4 bytes. A failed read counts as data: it
        # is found out later. GNU cmp needs one process and no pipe for this, which matters on a busy host.
        if cmp -s --ignore-initial=1:0 --bytes=1 /dev/zero /dev/zero 2>/dev/null; then
            has_data() {
                span=$((($2 + $3) * block > $4 ? $4 - $2 * block : $3 * block))
                ! cmp -s --ignore-initial=$(($2 * block)):0 --bytes="$span" -- "$1" /dev/zero
            }
        else
            has_data() {
                found=$({ dd if="$1" bs=$block skip="$2" count="$3" 2>/dev/null || printf x; } 2>/dev/null |
                    tr -d '\000' | od -A n -N 1 -t x1)
                [ -n "$found" ]
            }
        fi

        # The number of blocks up to the last one that holds data.
        used_blocks() {
            low=0
            high=$((($2 + block - 1) / block))
            while [ "$low" -lt "$high" ]; do
                middle=$(((low + high) / 2))
                if has_data "$1" "$middle" $((high - middle)) "$2"; then
                    low=$((middle + 1))
                else
                    high=$middle
                fi
            done
            printf '%s' "$high"
        }

        # bytes KIND NAME OFFSET LENGTH, then base64, then end.
        send_bytes() {
            printf 'bytes %s %s %s %s\n' "$1" "$2" "$4" "$5"
            if [ "$5" -gt 0 ]; then
                tail -c +$(($4 + 1)) "$3" 2>/dev/null | head -c "$5" | base64 || problem "cannot read $2"
            fi
            echo end
        }

        send_log() {
            size=$3
            blocks=$(used_blocks "$2/$1" "$size")
            first=0
            # Before the last record, only the end of each log is needed, which shows a gap.
            [ "$enough" = no ] || log_blocks=2
            [ "$blocks" -gt "$log_blocks" ] && first=$((blocks - log_blocks))
            length=$(((blocks - first) * block))
            [ $((first * block + length)) -gt "$size" ] && length=$((size - first * block))
            [ "$first" -eq 0 ] && [ "$length" -lt 16 ] && [ "$size" -ge 16 ] && length=16
            send_bytes log "$1" "$2/$1" $((first * block)) "$length"
            # If a log holds only its header, the last record is in the one before.
            [ "$blocks" -gt 1 ] && enough=yes
            [ -n "$(dd if="$2/$1" bs=16 skip=1 count=4 2>/dev/null | tr -d '\000' | od -A n -N 1 -t x1)" ] && enough=yes
        }

        send_snapshot() {
            size=$3
            if [ "$size" -le "$whole_snapshot" ]; then
                send_bytes snapshot "$1" "$2/$1" 0 "$size"
            else
                send_bytes snapshot "$1" "$2/$1" 0 64
                send_bytes snapshot "$1" "$2/$1" $((size - 64)) 64
            fi
        }

        # Lists what is of kind $1 in $2, and sends the newest.
        look_into() {
            if ! sorted=$(newest_first "$1" "$2"); then
                problem "cannot list $2"
                return
            fi
            [ -n "$sorted" ] || return 0
            printf '%s\n' "$sorted" | {
                count=0
                enough=no
                while read -r _ name; do
                    count=$((count + 1))
                    oldest=$name
                    if [ ! -f "$2/$name" ]; then
                        problem "$name is not a file"
                    elif [ "$count" -gt 3 ]; then
                        [ "$count" -gt 100 ] || printf '%s %s\n' "$1" "$name"
                    elif [ -r "$2/$name" ] && size=$(size_of "$2/$name"); then
                        printf '%s %s %s\n' "$1" "$name" $((size))
                        "send_$1" "$name" "$2" $((size))
                    else
                        problem "cannot read $name"
                    fi
                done
                printf 'count %s %s\n' "$1" "$count"
                # The time in the first record of the oldest log.
                if [ "$1" = log ]; then
                    printf 'began %s\n' "$(od -A n -j 48 -N 8 -t x1 "$2/$oldest" 2>/dev/null | tr -d ' \n')"
                fi
            }
        }

        echo 'selfheal-zookeeper-disk 1'
        for tool in ls dd tr od sort head tail base64; do
            command -v "$tool" >/dev/null 2>&1 || problem "the host has no $tool"
        done
        data_state=$(state_of "$data")
        log_state=$(state_of "$logs")
        printf 'directory data %s\ndirectory log %s\n' "$data_state" "$log_state"
        if [ "$data_state" = ok ] && [ "$log_state" = ok ]; then
            small_text myid "$data/myid"
            [ -e "$data/initialize" ] && echo 'initialize data'
            [ -e "$logs/initialize" ] && echo 'initialize log'
            data_state=$(state_of "$data/version-2")
            log_state=$(state_of "$logs/version-2")
            printf 'directory data-version-2 %s\ndirectory log-version-2 %s\n' "$data_state" "$log_state"
            if [ "$data_state" = ok ]; then
                small_text currentEpoch "$data/version-2/currentEpoch"
                small_text acceptedEpoch "$data/version-2/acceptedEpoch"
                [ -e "$data/version-2/currentEpoch.tmp" ] && echo 'unfinished currentEpoch'
                look_into snapshot "$data/version-2" || problem "cannot read the snapshots"
            fi
            [ "$log_state" != ok ] || look_into log "$logs/version-2" || problem "cannot read the logs"
        fi
        echo 'done'
        """#
}
