// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One word of a command: any bytes but NUL.
package struct ShellWord: Hashable, Sendable, ExpressibleByStringLiteral {
    package let bytes: [UInt8]

    package init(bytes: [UInt8]) {
        self.bytes = bytes
    }

    package init(_ text: String) {
        self.bytes = Array(text.utf8)
    }

    package init(stringLiteral text: String) {
        self.init(text)
    }
}

/// A command that must run at most once.
package struct ReceiptCommand: Hashable, Sendable {
    package struct Variable: Hashable, Sendable {
        package var name: String
        package var value: ShellWord

        package init(name: String, value: ShellWord) {
            self.name = name
            self.value = value
        }
    }

    /// Limits set by the kernel or by policy.
    ///
    /// ``ReceiptWrapper/start(_:)`` throws if one is exceeded.
    package enum Limits {
        /// The kernel allows 128 KiB for one argument or variable, including its name and NUL.
        package static let word = 131_072 - 256
        /// The limit for all words and variables together.
        ///
        /// The kernel allows 2 MiB with the usual 8 MiB stack.
        package static let allWords = 1_048_576
        package static let variables = 256
        package static let standardInput = 16 << 20
        /// The limit for each end of a stream.
        package static let outputPerStream = 8 << 20
        package static let budget = Duration.seconds(30 * 86_400)
        package static let grace = Duration.seconds(3_600)
    }

    package var id: ReceiptID
    /// The program and its arguments, passed verbatim without shell interpretation.
    package var words: [ShellWord]
    package var environment: [Variable]
    /// An absolute path, or `nil` to start in the login directory.
    package var workingDirectory: String?
    /// The standard input.
    ///
    /// If it is `nil`, the command reads end of file.
    package var standardInput: [UInt8]?
    /// The remaining time.
    ///
    /// It is measured on the host's clock from the wrapper's arrival, so setup time counts against it. If no time is
    /// left, the command does not start.
    package var budget: Duration
    /// The same limit as a time on the host's clock, if that clock has been read.
    ///
    /// It also covers the network delay.
    package var deadline: HostMoment?
    /// The time from TERM to KILL.
    package var grace: Duration
    /// The number of bytes kept from each end of each stream.
    ///
    /// 0 sends no output.
    package var outputLimit: Int
    /// Whether the command receives secrets.
    ///
    /// It may print them, so its output is removed from the host once it has been sent.
    package var holdsSecrets: Bool

    package init(
        id: ReceiptID,
        words: [ShellWord],
        environment: [Variable] = [],
        workingDirectory: String? = nil,
        standardInput: [UInt8]? = nil,
        budget: Duration,
        deadline: HostMoment? = nil,
        grace: Duration = .seconds(10),
        outputLimit: Int = 65_536,
        holdsSecrets: Bool = false
    ) {
        self.holdsSecrets = holdsSecrets
        self.id = id
        self.words = words
        self.environment = environment
        self.workingDirectory = workingDirectory
        self.standardInput = standardInput
        self.budget = budget
        self.deadline = deadline
        self.grace = grace
        self.outputLimit = outputLimit
    }

    /// The words that run `script` with the interpreter of its `#!` line, or else with the host's sh.
    package static func script(_ script: String, arguments: [ShellWord] = []) -> [ShellWord] {
        Shebang(of: script)?.command(running: script, arguments: arguments)
            ?? ["sh", "-c", ShellWord(script), "selfheal-script"] + arguments
    }

    /// The worst-case time until the host answers: the budget, the grace period, KILL, and recording the result.
    package var answersWithin: Duration {
        self.budget + self.grace + ReceiptWrapper.confirmation
    }
}

extension ReceiptCommand {
    /// Variable names that a shell sets, protects or interprets, so that a value would not arrive unchanged.
    private static let ownedByShell: Set<String> = [
        "BASHOPTS", "BASHPID", "BASH_VERSINFO", "DIRSTACK", "EPOCHREALTIME", "EPOCHSECONDS", "EUID", "FUNCNAME",
        "GROUPS",
        "HISTCMD", "IFS", "LINENO", "OLDPWD", "OPTARG", "OPTIND", "PIPESTATUS", "PPID", "PWD", "RANDOM", "SECONDS",
        "SHELLOPTS", "SHLVL", "SRANDOM", "UID", "_",
    ]

    /// Throws if no host could execute the command as specified.
    package func check() throws(ReceiptError) {
        try self.checkWords()
        try self.checkEnvironment()
        if let directory = self.workingDirectory {
            guard directory.hasPrefix("/"), directory.utf8.count <= 4_096, !directory.utf8.contains(0) else {
                throw ReceiptError(
                    code: .malformedName,
                    message: "the working directory '\(directory)' is not an absolute path"
                )
            }
        }
        // A launcher has checked the input of its script, which is only a part of its own.
        guard self.standardInput?.count ?? 0 <= Limits.standardInput || self.words == ScriptLauncher.words else {
            throw ReceiptError(
                code: .tooLarge,
                message: "the standard input has more than \(Limits.standardInput) bytes; send it as a file"
            )
        }
        guard self.budget <= Limits.budget, self.grace >= .zero, self.grace <= Limits.grace,
            0...Limits.outputPerStream ~= self.outputLimit
        else {
            throw ReceiptError(
                code: .outOfRange,
                message: """
                    a command is limited to a timeout of \(Limits.budget), a grace period of \(Limits.grace) and \
                    \(Limits.outputPerStream) bytes of output per stream
                    """
            )
        }
    }

    private func checkWords() throws(ReceiptError) {
        guard let program = self.words.first, !program.bytes.isEmpty, program.bytes.first != UInt8(ascii: "-") else {
            throw ReceiptError(code: .malformedName, message: "the command names no program")
        }
        for (index, word) in self.words.enumerated() {
            try Self.check(word, "word \(index) of the command")
        }
        let total =
            self.words.reduce(0) { $0 + $1.bytes.count + 9 }
            + self.environment.reduce(0) { $0 + $1.name.utf8.count + $1.value.bytes.count + 10 }
        guard total <= Limits.allWords else {
            throw ReceiptError(
                code: .tooLarge,
                message: "the command and its environment have \(total) bytes, more than \(Limits.allWords)"
            )
        }
    }

    private func checkEnvironment() throws(ReceiptError) {
        guard self.environment.count <= Limits.variables else {
            throw ReceiptError(code: .tooLarge, message: "more than \(Limits.variables) environment variables")
        }
        for variable in self.environment {
            let letters = variable.name.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"):
                    true
                default: false
                }
            }
            guard letters, let first = variable.name.utf8.first, !(UInt8(ascii: "0")...UInt8(ascii: "9") ~= first),
                variable.name.utf8.count <= 128
            else {
                throw ReceiptError(
                    code: .malformedName,
                    message: "'\(variable.name)' is not a valid environment variable name; use letters, digits and _"
                )
            }
            guard !Self.ownedByShell.contains(variable.name), !variable.name.hasPrefix("SELFHEAL_"),
                !variable.name.hasPrefix("h_")
            else {
                throw ReceiptError(
                    code: .ownedByShell,
                    message:
                        "the variable '\(variable.name)' is reserved for the shell or its wrapper; choose another name"
                )
            }
            try Self.check(variable.value, "the environment variable '\(variable.name)'")
        }
    }

    private static func check(_ word: ShellWord, _ place: String) throws(ReceiptError) {
        guard !word.bytes.contains(0) else {
            throw ReceiptError(
                code: .containsNUL,
                message: "\(place) contains a NUL byte, which cannot be passed to a command"
            )
        }
        guard word.bytes.count <= Limits.word else {
            throw ReceiptError(
                code: .tooLarge,
                message: "\(place) has \(word.bytes.count) bytes, and the kernel's limit is \(Limits.word); send it "
                    + "as a file"
            )
        }
    }
}
