// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import ShellSyntax

/// Finds the commands whose failure is lost, or whose input is not what the author expects.
extension StepShell {
    /// The lists of the script and of its compound commands.
    private var lists: [[ShellPipeline]] {
        [self.script.pipelines] + self.script.allPipelines.flatMap(\.commands).map(\.body)
    }

    // MARK: Ignored errors

    /// Commands whose failure is unlikely or is their purpose.
    private static let harmless: Set<String> = [
        ":", "true", "echo", "printf", "export", "local", "readonly", "unset", "set", "shift", "umask", "trap", "sleep",
        "exit", "return", "break", "continue", "logger", "date",
    ]

    /// The position of the first command whose failure is ignored because another simply follows it.
    var firstUncheckedCommand: Range<Int>? {
        guard !self.options.stopsAtError else {
            return nil
        }
        let decision = self.pipelines.first { pipeline, options in
            let words = pipeline.commands[0].words.map(\.text)
            return options.stopsAtError || words.first == "set" && (words.contains("+e") || words.contains("errexit"))
                || words.first == "trap" && words.last == "ERR"
        }
        let unchecked = self.lists.compactMap { list in
            list.indices.dropLast().first { Self.isUnchecked(at: $0, in: list) }.flatMap {
                list[$0].commands.last?.range
            }
        }
        return unchecked.filter { $0.lowerBound < decision?.pipeline.range.lowerBound ?? .max }
            .min { $0.lowerBound < $1.lowerBound }
    }

    private static func isUnchecked(at index: Int, in list: [ShellPipeline]) -> Bool {
        let pipeline = list[index]
        guard pipeline.separator == .sequence, !pipeline.endsBranch, !pipeline.isCondition, !pipeline.isNegated,
            index == 0 || list[index - 1].separator != .or,
            let command = pipeline.commands.last, command.kind == .simple, command.words.first?.text != "exec",
            let program = ShellCall(command).program, !self.harmless.contains(program)
        else {
            return false
        }
        let next = list[index + 1].commands[0]
        return !(next.words + (next.body.first?.commands[0].words ?? [])).text.holds("$?")
    }

    // MARK: Pipes

    private static let dumpers: Set<String> = ["pg_dump", "pg_dumpall", "mysqldump", "mariadb-dump", "mongodump"]

    /// The pipes that keep their output although an earlier command in them has failed.
    ///
    /// Outside an inline script, the shell is expected to behave as in a terminal, and only database dumps count.
    var uncheckedPipes: [Range<Int>] {
        guard self.text.holds("|"), !self.text.holds("PIPESTATUS") else {
            return []
        }
        // The starts of the pipelines in compound commands whose output goes to a file.
        var redirected: Set<Int> = []
        return self.pipelines.compactMap { pipeline, options in
            let isRedirected = redirected.contains(pipeline.range.lowerBound)
            for command in pipeline.commands where isRedirected || command.writesFile {
                redirected.formUnion(command.body.filter { !$0.isCondition }.map(\.range.lowerBound))
            }
            guard pipeline.commands.count > 1, !options.failsWithPipe, !pipeline.commands[0].printsText else {
                return nil
            }
            let dumps = pipeline.commands.dropLast().contains { Self.dumpers.contains(ShellCall($0).program ?? "") }
            let isKept = isRedirected || pipeline.commands.dropFirst().contains(where: \.keepsInput)
            return dumps || self.isInline && isKept ? pipeline.range : nil
        }
    }

    /// Filters that succeed whatever they read.
    private static let passiveFilters: Set<String> = [
        "tail", "head", "cat", "cut", "sort", "tr", "sed", "logger", "tee",
    ]

    /// The position of a test of a configuration whose verdict is lost in a pipe.
    var firstUncheckedValidator: Range<Int>? {
        // A script that searches text may judge the output instead.
        guard self.text.holds("|"), !self.options.failsWithPipe, !self.text.holds("pipefail"),
            !self.text.holds("PIPESTATUS"), !self.text.holds("grep")
        else {
            return nil
        }
        for pipeline in self.lists.joined() where pipeline.separator != .or {
            let calls = pipeline.commands.map { ShellCall($0) }
            if Self.passiveFilters.contains(calls.last?.program ?? ""),
                let test = calls.dropLast().first(where: { Validators.service(testedBy: $0.words) != nil })
            {
                return test.range
            }
        }
        return nil
    }

    // MARK: Inputs

    /// The filters, with the number of operands that precede their files.
    private static let fileFilters = [
        "sed": 1, "awk": 1, "grep": 1, "jq": 1, "cat": 0, "sort": 0, "uniq": 0, "head": 0, "tail": 0, "cut": 0,
    ]

    /// The files that a command or a pipe reads although its own redirection has emptied them.
    var emptiedInputs: [(file: String, range: Range<Int>)] {
        guard self.text.holds(">") else {
            return []
        }
        return self.script.allPipelines.compactMap { pipeline in
            var inputs: Set<String> = []
            for command in pipeline.commands {
                let call = ShellCall(command)
                inputs.formUnion(command.redirections.filter { $0.kind == .read }.map(\.target.text))
                // An earlier operand may be the value of an option.
                if let skipped = Self.fileFilters[call.program ?? ""] {
                    let operands = call.arguments.filter { !$0.hasPrefix("-") }.dropFirst(skipped)
                    inputs.formUnion(operands.suffix(call.program == "cat" ? .max : 1))
                }
                if let output = command.redirections.last(where: { $0.kind == .overwrite && $0.descriptor == 1 })?
                    .target,
                    inputs.contains(output.text), !output.parts.contains(.output), !output.text.allSatisfy(\.isNumber),
                    !output.text.hasPrefix("/dev/")
                {
                    return (output.text, command.range)
                }
            }
            return nil
        }
    }

    // MARK: Kills

    /// The position of a kill of a user's processes that fails the script if there are none.
    var firstFailingKill: Range<Int>? {
        guard self.text.holds("kill"), !self.text.holds("pgrep") else {
            return nil
        }
        let all = self.pipelines
        // After a branch or a test, the script may know that there are processes.
        for index in all.indices.prefix(while: { !all[$0].pipeline.isCondition }) {
            let (pipeline, options) = all[index]
            let call = ShellCall(pipeline.commands[0])
            if SessionKill.owners(call.program ?? "", call.arguments) != nil, pipeline.commands.count == 1,
                pipeline.separator == .sequence, !pipeline.isNegated,
                index == 0 || all[index - 1].pipeline.separator == .sequence,
                options.stopsAtError || index == all.count - 1
            {
                return pipeline.range
            }
        }
        return nil
    }
}

extension ShellCommand {
    private static let streams = ["/dev/null", "/dev/std", "/dev/fd/", "/dev/tty"]

    private static func isFile(_ word: String) -> Bool {
        !self.streams.contains { word.hasPrefix($0) }
    }

    /// Whether it only prints a text of the script, and so cannot fail halfway.
    fileprivate var printsText: Bool {
        let call = ShellCall(self)
        return call.program == "echo" || call.program == "printf"
            || call.program == "cat" && call.words.count == 1 && self.redirections.contains { $0.kind == .text }
    }

    fileprivate var writesFile: Bool {
        self.redirections.contains { $0.writes && $0.descriptor == 1 && Self.isFile($0.target.text) }
    }

    /// Whether it, or a command in its body, writes a file or uploads what it reads.
    fileprivate var keepsInput: Bool {
        if self.writesFile || self.body.contains(where: { $0.commands.contains(where: \.keepsInput) }) {
            return true
        }
        let call = ShellCall(self)
        let arguments = call.arguments
        switch call.program {
        case "tee", "sponge": return arguments.contains { !$0.hasPrefix("-") && Self.isFile($0) }
        case "dd": return arguments.contains { $0.hasPrefix("of=") && Self.isFile(String($0.dropFirst(3))) }
        case "tar":
            let mode = arguments.first ?? ""
            let options = arguments.filter { $0.hasPrefix("-") } + (mode.hasPrefix("-") ? [] : ["-" + mode])
            return options.contains { word in
                word == "--extract" || word == "--get" || word.dropFirst().prefix { !"-CTX".contains($0) }.contains("x")
            }
        case "gpg", "age", "openssl", "zstd", "sort":
            return arguments.contains { ["-o", "--output", "-out"].contains($0) }
        case "curl": return arguments.contains { $0.hasSuffix("@-") || ["-T", "-T-", "--upload-file"].contains($0) }
        case "aws", "gsutil", "gcloud", "s3cmd", "borg": return arguments.contains("-")
        case "rclone", "mc", "restic": return arguments.contains { ["rcat", "pipe", "--stdin"].contains($0) }
        case "split", "ssh", "azcopy": return true
        default: return false
        }
    }
}
