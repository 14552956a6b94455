// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import RunVocabulary
import SelfhealEngine
import SystemIO

struct SupportBundleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "support-bundle",
        abstract: "Write an archive with versions, the masked configuration, logs, metrics and timings.",
        discussion: """
            It also works if the daemon is down or hangs, or if the configuration has errors; README.txt in the archive \
            lists what is missing. No host is contacted. Secrets are masked, but the archive names hosts and people.

            Exit status: 0 if the archive was written, 2 for wrong usage, 3 if it could not be written.
            """
    )

    @Option(
        name: [.customShort("o"), .long],
        help: "The archive, which must not exist. (default: selfheal-support-DATE-TIME.tar.gz)"
    )
    var output: String?

    @Option(name: .customLong("log"), help: "The daemon's log file, if it is not the one in the configuration.")
    var logFile: String?

    @OptionGroup var configuration: ConfigurationOption

    func run() async throws {
        let loaded = try self.configuration.loadFiles(leavingOutIncompleteChannels: true)
        let now = CivilDateTime(unixMilliseconds: SystemWallClock().now.milliseconds)
        let name = "selfheal-support-\(now.dateText.filter(\.isNumber))-\(now.timeText.filter(\.isNumber))"
        let path = self.output ?? "\(name).tar.gz"
        let bundle = await SupportBundle(loaded, logFile: self.logFile)
        // Create it first, so that only this user can read it and no file is overwritten.
        let archive = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard archive >= 0 else {
            let reason = String(cString: strerror(errno)).lowercased()
            Terminal.printMessage("'\(path)' cannot be created: \(reason); choose another path with --output")
            throw ExitCode.askedWrongly
        }
        close(archive)
        if let problem = await Self.pack(bundle.files, under: name, into: path.absolutePath) {
            unlink(path)
            Terminal.printMessage("the archive was not written: \(problem)")
            throw ExitCode.weFailed
        }
        for gap in bundle.gaps {
            Terminal.printMessage("not included: \(gap)")
        }
        Terminal.output(path)
    }

    /// Returns the reason that it failed, or `nil`.
    private static func pack(_ files: [SupportBundle.File], under name: String, into archive: String) async -> String? {
        var template = Array("\(Environment["TMPDIR"] ?? "/tmp")/selfheal-support-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            return "no temporary directory can be created (\(String(cString: strerror(errno)))); set TMPDIR"
        }
        let parent = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let directory = "\(parent)/\(name)"
        mkdir(directory, 0o700)
        defer {
            for file in files {
                unlink("\(directory)/\(file.name)")
            }
            rmdir(directory)
            rmdir(parent)
        }
        for file in files {
            let descriptor = open("\(directory)/\(file.name)", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            defer { close(descriptor) }
            Terminal.write(file.text, to: descriptor)
            guard lseek(descriptor, 0, SEEK_CUR) == file.text.utf8.count else {
                return "'\(parent)' cannot hold its files; free some space, or set TMPDIR"
            }
        }
        return await SystemProgram.run("tar", ["-czf", archive, "-C", parent, name])
    }
}
