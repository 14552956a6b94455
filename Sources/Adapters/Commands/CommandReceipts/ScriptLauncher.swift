// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Runs a script as a file, in a private directory with its neighbours.
///
/// The files, arguments and input travel as the standard input of a fixed command. Only the script's own process
/// therefore shows its name and arguments, and no process shows its text.
package struct ScriptLauncher {
    package struct File {
        /// A normalized, relative path, which may begin with `..`.
        let path: String
        let text: String
        let isExecutable: Bool

        package init(path: String, text: String, isExecutable: Bool) {
            (self.path, self.text, self.isExecutable) = (path, text, isExecutable)
        }
    }

    /// The command that reads ``program(arguments:input:nonce:)``.
    package static let words: [ShellWord] = ["sh", "-c", #"eval "$(cat)""#, "selfheal-script"]

    private let script: File
    private let neighbours: [File]

    package init(path: String, text: String, neighbours: [File]) {
        self.script = File(path: path, text: text, isExecutable: true)
        self.neighbours = neighbours
    }

    /// Returns the program as one brace group, so that a truncated copy starts nothing.
    package func program(arguments: [ShellWord], input: [UInt8]?, nonce: String) throws(ReceiptError) -> [UInt8] {
        let shebang = Shebang(of: self.script.text)
        let interpreter = shebang?.words ?? ["sh"]
        try ReceiptCommand(id: ReceiptID("script"), words: interpreter + arguments, standardInput: input, budget: .zero)
            .check()
        let head = """
            {
            h_name=.selfheal-script-\(nonce) h_script=\(self.place(of: self.script))
            h_direct=\(shebang?.suitsKernel == true) h_alone=\(self.neighbours.isEmpty)
            set -- \(Self.quoted(interpreter))
            h_exec() { exec "$@" \(Self.quoted(arguments)) 2>&7 7>&-; }
            h_feed() { \(input == nil ? #"(h_exec "$@") </dev/null"# : #"h_input | h_exec "$@""#); }

            """
        var program = Array(head.utf8) + Self.function("h_input", printing: input ?? [])
        var writes: [String] = []
        for (index, file) in ([self.script] + self.neighbours).enumerated() {
            program += Self.function("h_text\(index)", printing: Array(file.text.utf8))
            writes.append("h_write h_text\(index) \"$h_root\"/\(self.place(of: file)) \(file.isExecutable ? 755 : 644)")
        }
        program += "h_files() { \(writes.joined(separator: " && ")); }\n".utf8
        let places = ([self.script] + self.neighbours).map { "\"$h_root\"/\(self.place(of: $0))" }
        program += "h_remove_sent() { rm -f \(places.joined(separator: " ")); }\n".utf8
        return program + Self.text.bytes + "}\n".utf8
    }

    /// Returns the quoted path in the private directory, deep enough that no `..` leaves it.
    private func place(of file: File) -> String {
        func ascents(_ file: File) -> Int { file.path.split(separator: "/").count { $0 == ".." } }
        let depth = self.neighbours.map(ascents).reduce(ascents(self.script), max)
        let names = file.path.split(separator: "/").filter { $0 != ".." }
        return ShellQuoting.quote(String(repeating: "_/", count: depth - ascents(file)) + names.joined(separator: "/"))
    }

    private static func quoted(_ words: [ShellWord]) -> String {
        words.map { String(decoding: ShellQuoting.quote($0.bytes), as: UTF8.self) }.joined(separator: " ")
    }

    private static func function(_ name: String, printing bytes: [UInt8]) -> [UInt8] {
        Array("\(name)() { :".utf8) + ShellQuoting.printing(bytes) + "\n}\n".utf8
    }

    /// The positional parameters are the interpreter's words, and descriptor 7 is the standard error.
    private static let text = ShellText(
        #"""
        h_write() { mkdir -p "${2%/*}" && ("$1" >"$2") && chmod "$3" "$2"; }
        h_executes() { h_write true "$h_root/$h_name" 700 && "$h_root/$h_name" && rm -f "$h_root/$h_name"; }
        # Writes the files to the first directory that has room and passes the test $1.
        h_place() {
            for h_base in "$TMPDIR" /tmp /var/tmp /dev/shm "$HOME"; do
                case $h_base in /*) h_root=$h_base/$h_name ;; *) continue ;; esac
                mkdir -m 700 "$h_root" || continue
                "$1" && h_files && return
                rm -rf "$h_root"
            done
            return 1
        }
        h_seen() { grep -qsF "SELFHEAL_SCRIPT=${1##*/}" /proc/[0-9]*/environ; }
        # A background process keeps the files. It is sought twice, because its environment is empty during an exec.
        h_used() { h_seen "$1" || h_seen "$1"; }
        # Copies what the script wrote beside itself, such as a backup, to a directory that lasts.
        # The files of a failed script may be incomplete, so they do not replace those of a successful one.
        h_save() {
            [ "$h_status" = 0 ] && h_suffix=files || h_suffix=failed
            h_remove_sent
            find "$h_root" -name __pycache__ -prune -exec rm -rf {} +
            [ "$(find "$h_root" -type f -size +0 | head -n 1)" ] || return 0
            for h_saved in "$PWD" "${HOME:-$PWD}"; do
                h_saved=$h_saved/${h_script##*/}.$h_suffix
                mkdir -m 700 "$h_saved"
                [ -O "$h_saved" ] && [ ! -L "$h_saved" ] && cp -RPfp "$h_root/." "$h_saved" || continue
                printf 'the files that the script wrote beside itself are now in %s\n' "$h_saved" >&7
                return 0
            done
            printf 'the files that the script wrote beside itself could not be saved; move them from %s within a day\n' "$h_root" >&7
            [ "$h_status" != 0 ] || h_status=74
            return 1
        }
        command -v "$1" >/dev/null || {
            printf "the script's interpreter %s was not found; install it or change the #! line\n" "$1" >&2
            exit 127
        }
        exec 7>&2 2>/dev/null
        if h_place h_executes; then
            "$h_direct" && set --
        elif ! h_place true; then
            "$h_alone" || {
                echo "the script did not run: its files fit in none of /tmp, /var/tmp, /dev/shm and the home directory" >&7
                exit 126
            }
            h_text0 | h_feed "$@" /dev/fd/8 8<&0
            exit
        fi
        # This shell outlasts a stopped script, to remove its files.
        trap : HUP INT TERM
        export SELFHEAL_SCRIPT="$h_name"
        h_feed "$@" "$h_root/$h_script"
        h_status=$?
        unset SELFHEAL_SCRIPT
        trap '' HUP INT TERM
        h_used "$h_root" || { h_save && rm -rf "$h_root"; }
        for h_old in "$h_base"/.selfheal-script-*; do
            [ -O "$h_old" ] && [ "$(find "$h_old" -prune -type d -mtime +0)" ] && ! h_used "$h_old" && rm -rf "$h_old"
        done
        exit "$h_status"
        """#
    )
}
