// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import LabCluster

/// Tests the checks that run before anything is started.
@Suite struct RefusalTests {
    @Test func `all missing programs are listed with the packages to install`() async throws {
        var options = Lab.options
        options.programs.java = "/nowhere/java"
        options.programs.sshd = "no-such-sshd"
        options.programs.jars = "/nowhere/jars"
        let error = await #expect(throws: LabError.self) {
            try await LabCluster.up(options)
        }
        #expect(error?.code == .programMissing)
        #expect(
            error?.message
                == "the lab needs the program '/nowhere/java' and the program 'no-such-sshd' and "
                + "'/nowhere/jars/zookeeper.jar'; install with: apt-get install --no-install-recommends "
                + "default-jre-headless openssh-server zookeeper"
        )
        #expect(!Files.exists(options.directory))
    }

    @Test func `a non-empty directory is neither used nor removed`() async throws {
        let options = Lab.options
        try Files.makeDirectory(options.directory)
        try Files.write(options.directory + "/thesis.txt", "years of work\n")
        for attempt in 0..<2 {
            let error = await #expect(throws: LabError.self) {
                if attempt == 0 {
                    _ = try await LabCluster.up(options)
                } else {
                    _ = try await LabCluster.down(directory: options.directory)
                }
            }
            #expect(error?.code == (attempt == 0 ? .directoryTaken : .notALab))
        }
        #expect(Files.names(in: options.directory) == ["thesis.txt"])
        #expect(throws: LabError.self) { try LabCluster.open(options.directory) }
        try Files.remove(options.directory)
    }

    @Test func `a file in place of the directory is refused`() async throws {
        let options = Lab.options
        try Files.write(options.directory, "")
        let error = await #expect(throws: LabError.self) { try await LabCluster.up(options) }
        #expect(error?.message == "'\(options.directory)' is not a directory; choose another one")
        try Files.remove(options.directory)
    }

    @Test func `opening a missing lab fails`() throws {
        let directory = Lab.newDirectory
        let error = #expect(throws: LabError.self) { try LabCluster.open(directory) }
        #expect(
            error?.message
                == "there is no lab in '\(directory)'; start one with 'selfheal lab up --folder \(directory)'"
        )
    }

    @Test(arguments: [
        ("relative/folder", 3, 3, "must be an absolute path"),
        ("/tmp/two words", 3, 3, "choose another directory"),
        ("/tmp/../etc", 3, 3, "choose another directory"),
        ("/tmp/lab", 4, 3, "3 or 5 members"),
        ("/tmp/lab", 3, 10, "be 0 to 9"),
    ])
    func `an invalid option is refused`(directory: String, members: Int, brokers: Int, reason: String) async throws {
        var options = LabOptions(directory: directory, standInCommand: Lab.standIn)
        options.members = members
        options.brokers = brokers
        let error = await #expect(throws: LabError.self) { try await LabCluster.up(options) }
        #expect(error?.code == .badOption)
        #expect(error?.message.contains(reason) == true)
    }

    @Test func `a reused pid is not mistaken for the original process`() throws {
        let own = try #require(ProcessTable.entry(of: ProcessTable.ownPID)).identity
        #expect(own.state == .running(pid: own.pid))
        let earlier = ProcessIdentity(pid: own.pid, startTime: own.startTime - 1)
        #expect(earlier.state == .down)
        #expect(!earlier.send(0))
    }
}
