// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The shell scripts of a `file` step and of its undo.
///
/// Both build the file in a private, hidden directory beside it, flush it, and rename it. The previous version is kept in
/// `~/.selfheal/files/$FILE_COPY`, which holds:
///
/// | File | Contents |
/// |---|---|
/// | `old` | the previous file; missing if there was none |
/// | `before`, `after` | the path, mode, owner and checksum before and after the write |
enum FileScripts {
    /// The number of days after which a later write removes a saved copy.
    private static let retention = 7

    private static let common = #"""
        set -eu
        umask 077
        fail() { printf '%s\n' "$1" >&2; exit 1; }
        state() {
            if [ -e "$1" ]; then
                attributes=$(stat -c '%a %u:%g' "$1") && sum=$(sha256sum <"$1") || exit 1
                printf '%s %s %s\n' "$FILE_PATH" "$attributes" "$sum"
            else
                printf '%s absent\n' "$FILE_PATH"
            fi
        }
        prepare() {
            work=$(mktemp -d "$directory/.selfheal.XXXXXX") || fail "$(id -un) cannot write in $directory; set 'become'"
            trap 'rm -rf "$work"' EXIT
            trap 'exit 1' HUP INT TERM
            new=$work/new
        }
        duplicate() {
            cp -a "$1" "$2"
            [ "$(stat -c %u:%g "$1")" = "$(stat -c %u:%g "$2")" ] ||
                fail "$(id -un) cannot keep the owner and group of $FILE_PATH; set 'become'"
        }
        replace() {
            sync "$new"
            [ "$(state "$FILE_PATH")" = "$current" ] || fail "$FILE_PATH was changed by another process"
            mv -f "$new" "$FILE_PATH"
            sync "$directory" || :
        }
        directory=${FILE_PATH%/*}/
        copies=${FILE_COPIES:-${HOME:?}/.selfheal/files}
        copy=$copies/${FILE_COPY:?}
        [ -d "$directory" ] || fail "the directory $directory does not exist, or $(id -un) cannot reach it"
        [ ! -L "$FILE_PATH" ] || fail "$FILE_PATH is a symbolic link to $(readlink "$FILE_PATH"); give the file's own path"
        [ ! -e "$FILE_PATH" ] || [ -f "$FILE_PATH" ] || fail "$FILE_PATH is not a regular file"
        [ ! -e "$FILE_PATH" ] || [ -r "$FILE_PATH" ] || fail "$(id -un) cannot read $FILE_PATH; set 'become'"
        current=$(state "$FILE_PATH")

        """#

    private static let giveOwner = #"""
        chown -- "$FILE_OWNER" "$new" || fail "$(id -un) cannot give $FILE_PATH to the user $FILE_OWNER; check the name, or set 'become'"

        """#

    private static let giveGroup = #"""
        chgrp -- "$FILE_GROUP" "$new" || fail "$(id -un) cannot give $FILE_PATH to the group $FILE_GROUP; check the name, or set 'become'"

        """#

    /// The candidate lies beside the file, so that its relative includes resolve, and is hidden from patterns such as `*.conf`.
    private static let validate = #"""
        if [ "$current" != "$wanted" ]; then
            CANDIDATE=$work-${FILE_PATH##*/}
            export CANDIDATE
            trap 'rm -rf "$work" "$CANDIDATE"' EXIT
            cp -p "$new" "$CANDIDATE"
            verdict=$(sh -ec "$FILE_VALIDATION" </dev/null 2>&1) ||
                fail "the validation refused the new $FILE_PATH, so nothing was replaced: $verdict"
        fi

        """#

    /// Returns the script of a write, which has only the parts that the step uses.
    static func write(owner: Bool, group: Bool, validation: Bool) -> String {
        Self.common + #"""
            prepare
            mode=${FILE_MODE:-$FILE_NEW_MODE}
            if [ -e "$FILE_PATH" ]; then
                mode=${FILE_MODE:-$(stat -c %a "$FILE_PATH")}
                duplicate "$FILE_PATH" "$new"
                chmod u+w "$new"
            fi
            cat >"$new"
            size=$(wc -c <"$new")
            [ "$size" -eq "$FILE_SIZE" ] || fail "received $size of $FILE_SIZE bytes, so $FILE_PATH was not written"
            \#(owner ? self.giveOwner : "")\#(group ? self.giveGroup : "")chmod "$mode" "$new"
            wanted=$(state "$new")
            \#(validation ? self.validate : ""){ mkdir -p "$copies" && chmod 700 "$copies"; } || fail "cannot save the previous file in $copies"
            find "$copies" -mindepth 1 -maxdepth 1 -mtime +\#(Self.retention - 1) -exec rm -rf {} + 2>/dev/null || :
            # An earlier attempt may have installed the file already, and its copy is then the right one.
            if [ ! -f "$copy/after" ] || [ "$(cat "$copy/after")" != "$current" ]; then
                rm -rf "$copy"
                mkdir "$copy"
                if [ -e "$FILE_PATH" ] && [ "$current" != "$wanted" ]; then
                    duplicate "$FILE_PATH" "$copy/old"
                fi
                printf '%s\n' "$current" >"$copy/before"
            fi
            printf '%s\n' "$wanted" >"$copy/after"
            if [ "$current" != "$wanted" ]; then
                sync "$copy"/* "$copy" "$copies"
                replace
            fi
            if [ "$(cat "$copy/before")" = "$wanted" ]; then echo changed=false; else echo changed=true; fi
            printf 'copy=%s\n' "$FILE_COPY"

            """#
    }

    static let restore =
        Self.common + #"""
            [ -f "$copy/after" ] || fail "there is no saved copy of $FILE_PATH in $copy"
            before=$(cat "$copy/before")
            after=$(cat "$copy/after")
            if [ "$before" = "$after" ] || [ "$before" = "$current" ]; then
                echo changed=false
                exit 0
            fi
            [ "$current" = "$after" ] || fail "$FILE_PATH has changed since it was written; the saved copy is in $copy"
            if [ "$before" = "$FILE_PATH absent" ]; then
                rm -f "$FILE_PATH"
                sync "$directory" || :
            else
                prepare
                duplicate "$copy/old" "$new"
                [ "$(state "$new")" = "$before" ] || fail "the saved copy in $copy is damaged"
                touch "$new"
                replace
                rm -f "$copy/old"
            fi
            echo changed=true

            """#
}
