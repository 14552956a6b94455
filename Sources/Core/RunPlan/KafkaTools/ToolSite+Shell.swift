// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Supplies the shell functions of a step with `uses`.
extension ToolSite {
    /// Returns a script with the functions before it; they read ``variables(timeout:)``.
    package static func script(_ text: String) -> String {
        Self.functions + "\n" + text
    }

    package func variables(timeout: Milliseconds) -> [(name: String, value: String)] {
        let (engine, container) =
            if case .container(let engine, let name) = self.place { (engine.rawValue, name) } else { ("", "") }
        return [
            ("BIN", self.tools.directory), ("SERVER", self.bootstrap), ("CONFIG", self.tools.commandConfig),
            ("ENGINE", engine), ("CONTAINER", container), ("PLACE", self.text),
            // The extra second lets the host report the timeout before the tool fails.
            ("SECONDS", String(timeout.count / 1_000 + 1)),
        ].map { ("RUN_TOOL_\($0)", $1) }
    }

    /// Returns the command to send for `[sh, -c, SCRIPT, …]` or `[TOOL, …]`.
    package func command(_ words: [String], timeout: Milliseconds) -> [String] {
        let isScript = words.count > 2 && words.starts(with: ["sh", "-c"])
        let rest = isScript ? Array(words.dropFirst(3)) : ["sh"] + words
        return ["env"] + self.variables(timeout: timeout).map { "\($0.name)=\($0.value)" }
            + ["sh", "-c", Self.script(isScript ? words[2] : #"run_tool "$@""#)] + rest
    }

    /// Finds and runs a tool, in the tool's own place.
    ///
    /// `kafka-leader-election` has `--command-config` only since Kafka 4.2, which still takes `--admin.config`. The pipe from
    /// `cat` belongs to the tool's user, so the tool can open it as `/dev/stdin`. The text must have no single quote.
    private static let launcher = #"""
        bin=$1 server=$2 config=$3 place=$4 mode=$5 name=$6; shift 6
        tool=$bin/$name.sh
        [ -x "$tool" ] || tool=$bin/$name
        if [ ! -x "$tool" ]; then
            echo "cannot find an executable $name or $name.sh in $bin $place; correct the setting kafka_bin" >&2
            exit 127
        fi
        [ "$mode" != check ] || exit 0
        case $name:${1-} in
            kafka-storage:* | *:--bootstrap-*) ;;
            *:--command-config) set -- --bootstrap-server "$server" "$@" ;;
            *)
                option=--command-config
                [ "$name" != kafka-leader-election ] || option=--admin.config
                [ -z "$config" ] || set -- "$option" "$config" "$@"
                set -- --bootstrap-server "$server" "$@" ;;
        esac
        cat | "$tool" "$@"
        """#

    /// Prepares a tool's process in a container.
    ///
    /// The broker's JVM options would claim its ports and its heap again. Signals to the engine's client do not reach the
    /// process, so it needs its own time limit.
    private static let containerEntry = #"""
        unset JMX_PORT KAFKA_JMX_OPTS KAFKA_OPTS KAFKA_HEAP_OPTS KAFKA_LOG4J_OPTS
        if command -v timeout >/dev/null; then timeout "$@"; else shift; "$@"; fi
        """#

    /// The functions, each in a subshell so that the script's variables stay as they are.
    ///
    /// `SELFHEAL_COMMAND_ID` lets the host see that a tool has survived a stop, which leaves its command in doubt.
    private static let functions = #"""
        selfheal_inspect() {
            "$RUN_TOOL_ENGINE" container inspect --format "$1" "$RUN_TOOL_CONTAINER"
        }
        selfheal_tool() (
            name=$2
            set -- sh -c '\#(Self.launcher)' sh \
                "$RUN_TOOL_BIN" "$RUN_TOOL_SERVER" "$RUN_TOOL_CONFIG" "$RUN_TOOL_PLACE" "$@"
            [ -n "$RUN_TOOL_ENGINE" ] || exec "$@"
            set -- -c '\#(Self.containerEntry)' sh "$RUN_TOOL_SECONDS" "$@"
            mark=SELFHEAL_COMMAND_ID=${SELFHEAL_COMMAND_ID-}
            [ "$name" = kafka-storage ] || exec "$RUN_TOOL_ENGINE" exec -i -e "$mark" "$RUN_TOOL_CONTAINER" sh "$@"
            image=$(selfheal_inspect '{{.Image}}') && user=$(selfheal_inspect '{{.Config.User}}') || exit 125
            exec "$RUN_TOOL_ENGINE" run --rm -i -e "$mark" --network none --user "${user:-0}" \
                --volumes-from "$RUN_TOOL_CONTAINER" --entrypoint sh "$image" "$@"
        )
        run_tool() (
            for word; do
                [ "$word" != /dev/stdin ] || { selfheal_tool run "$@"; exit; }
            done
            selfheal_tool run "$@" </dev/null
        )
        check_tool() {
            selfheal_tool check "$1" </dev/null
        }
        read_file() (
            [ -n "$RUN_TOOL_ENGINE" ] || exec cat -- "$1"
            follow=
            [ "$RUN_TOOL_ENGINE" != docker ] || follow=-L
            "$RUN_TOOL_ENGINE" cp $follow "$RUN_TOOL_CONTAINER:$1" - >/dev/null || exit
            "$RUN_TOOL_ENGINE" cp $follow "$RUN_TOOL_CONTAINER:$1" - | tar -xOf -
        )
        host_paths() (
            [ -n "$RUN_TOOL_ENGINE" ] || { printf '%s\n' "$1"; exit; }
            mounts=$(selfheal_inspect '{{range .Mounts}}{{println .Destination}}{{println .Source}}{{end}}') || exit 2
            printf '%s\n' "$mounts" | paths=$1 awk '
                NR % 2 { inside = $0; sub("/+$", "", inside); next }
                { source[inside] = $0 }
                END {
                    count = split(ENVIRON["paths"], paths, " *, *")
                    for (i = 1; i <= count; i++) {
                        mount = paths[i]
                        while (!(mount in source) && sub("/[^/]*$", "", mount)) continue
                        if (source[mount] !~ "^/[^,]*$" || index(paths[i] "/", "/../")) {
                            print paths[i] " is not on a volume " ENVIRON["RUN_TOOL_PLACE"] \
                                "; give the path as Kafka sees it, and mount a volume there" | "cat >&2"
                            exit 1
                        }
                        found = found (i > 1 ? "," : "") source[mount] substr(paths[i], length(mount) + 1)
                    }
                    print found
                }'
        )
        """#
}
