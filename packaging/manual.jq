# Turns the output of 'selfheal --experimental-dump-help' into a manual page for each command.
# Each page is preceded by a line with "@page" and its file name. The arguments are $version and $date.

def escape: gsub("\\\\"; "\\e") | gsub("-"; "\\-") | gsub("'"; "\\(aq") | split("\n") | map("\\&" + .) | join("\n");
def shown: (. // []) | map(select(.shouldDisplay != false and .commandName != "help"));
def commands(path): (path + [.commandName]) as $path | (.path = $path), (.subcommands | shown[] | commands($path));
def reference: "\\fB\(join("-") | escape)\\fR(1)";

# Indented lines are examples, which are not filled.
def paragraphs: (. // "") | split("\n\n")[] | ".PP", if test("(^|\n) ") then ".nf", escape, ".fi" else escape end;

def usage: [
    ((.names // []) | map("\\fB" + (if .kind == "long" then "--" else "-" end + .name | escape) + "\\fR") | join(", ")),
    (select(.kind != "flag") | "\\fI\(.valueName | ascii_upcase | escape)\\fR"),
    (select(.isRepeating) | "...")
] | map(select(. != "")) | join(" ");

def argument: ".TP", usage, ([
    .abstract, .discussion,
    (.allValues // empty | select(length > 0) | "One of: \(join(", "))."),
    (.defaultValue // empty | "The default is \(.).")
] | map(values) | join(" ") | escape);

.command | commands([]) | .path as $path | ($path | join("-")) as $name | (.subcommands | shown) as $subcommands |
"@page \($name).1",
".TH \($name | ascii_upcase) 1 \($date) \"Selfheal \($version)\" \"Selfheal Manual\"",
".nh", ".ad l",
".SH NAME", "\($name) \\- \(.abstract | rtrimstr(".") | gsub("-"; "\\-"))",
".SH SYNOPSIS", ([
    "\\fB\($path | join(" ") | escape)\\fR",
    (.arguments | shown[] | select(.kind == "positional" or (.isOptional | not)) | if .isOptional then "[\(usage)]" else usage end),
    if $subcommands == [] then "[\\fIOPTION\\fR ...]" else "\\fICOMMAND\\fR" end
] | join(" ")),
".SH DESCRIPTION", (.abstract | escape), (.discussion | paragraphs),
(select($subcommands != []) | ".SH COMMANDS", ($subcommands[] | ".TP", ($path + [.commandName] | reference), (.abstract | escape))),
".SH OPTIONS", (.arguments | shown[] | argument),
if $path | length == 1 then
    ".SH FILES",
    ".TP", ".I /etc/selfheal/selfheal.yaml", "The configuration of selfheal.service, and of commands in a directory without selfheal.yaml.",
    ".TP", ".I /var/lib/selfheal", "The store of selfheal.service."
else
    ".SH SEE ALSO", ($path[:-1] | reference)
end
