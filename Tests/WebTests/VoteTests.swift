// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

@Suite struct VoteTests {
    @Test func `one person has one vote, however often and by whichever route they cast it`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (run, digest) = try await site.runAtGate()
        let (ada, lin) = (try await site.token(for: "ada"), try await site.token(for: "lin"))
        let vote: JSON = ["digest": .string(digest), "inputs": ["depth": "deep"]]
        #expect(try await site.call("/runs/\(run)/approve?digest=\(digest)", as: ada).status == 405)
        #expect(try await site.call("/runs/\(run)/approve", [:], as: ada).status == 400)
        #expect(try await site.call("/runs/\(run)/approve", ["digest": "0123456789abcdef"], as: ada).status == 409)

        let statuses = try await withThrowingTaskGroup { group in
            for _ in 0..<1_000 {
                group.addTask { try await site.call("/runs/\(run)/approve", vote, as: ada).status }
            }
            return try await group.reduce(into: [Int: Int]()) { $0[$1, default: 0] += 1 }
        }
        #expect(statuses == [200: 1, 409: 999])
        // The start, the forecast and one vote.
        #expect(try await site.call("/runs/\(run)", as: ada).json["summary"]?["records"] == 3)
        #expect(try await site.project.run("approve", run, "--input", "depth=deep").status == 1)
        let gate = try await site.call("/runs/\(run)", as: ada).json["gates"]?[0]
        #expect(gate?["approved_by"] == ["ada"] && gate?["obstacle"] != nil && gate?["inputs"]?[0]?["agreed"] == "deep")
        #expect(gate?["steps"]?.arrayValue?.map { [$0["step"], $0["irreversible"]] } == [["wipe", true]])

        #expect(try await site.remote("approve", run, as: lin).status == 1)
        #expect(try await site.remote("approve", run, "--input", "depth=deep", as: lin).status == 0)
        try await daemon.writes("ended as succeeded")
        #expect(try await site.call("/runs/\(run)", as: lin).json["commands"]?[0]?["stdout"] == "cleaning deep\n")
    }

    @Test func `a vote of the requester, for another run or step, or after a denial does not count`() async throws {
        let people = Site.people.replacing("[starter]", with: "[starter, sre]")
        let site = try Site("\(people)\n\(Site.permissions)")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let (oli, lin, max) = (
            try await site.token(for: "oli"), try await site.token(for: "lin"), try await site.token(for: "max")
        )
        let old = try await site.runAtGate()
        let vote: JSON = ["digest": .string(old.digest)]
        #expect(try await site.call("/runs/\(old.run)/approve", vote, as: oli).status == 409)
        #expect(
            try await site.call(
                "/runs/\(old.run)/approve",
                ["digest": .string(old.digest), "step": "../ask?#%0a<b>"],
                as: lin
            ).status == 409
        )
        #expect(try await site.call("/runs/\(old.run)/deny", vote, as: max).status == 200)
        #expect(try await site.call("/runs/\(old.run)/approve", vote, as: lin).status == 409)
        try await daemon.writes("ended as")
        let new = try await site.runAtGate().run
        #expect(try await site.call("/runs/\(new)/approve", vote, as: lin).status == 409)
        #expect(try await site.call("/runs/\(new)", as: lin).json["gates"]?[0]?["approved_by"] == [])
        #expect(try await site.call("/runs/\(old.run)", as: lin).json["commands"] == [])
    }

    @Test func `the approval and the token of a removed person are void`() async throws {
        let site = try Site()
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let run = try await site.runAtGate().run
        let (ada, lin, max) = (
            try await site.token(for: "ada"), try await site.token(for: "lin"), try await site.token(for: "max")
        )
        #expect(try await site.remote("approve", run, "--input", "depth=deep", as: max).status == 0)
        try site.configure(
            Site.people.replacing("  - { name: max, roles: [sre] }\n", with: "") + "\n" + Site.permissions
        )
        try await daemon.writes("reloaded")
        #expect(try await site.call("/me", as: max).status == 401)
        #expect(try await site.remote("approve", run, as: lin).status == 0)
        #expect(try await site.call("/runs/\(run)", as: lin).json["gates"]?[0]?["approved_by"] == ["lin"])
        #expect(try await site.remote("approve", run, as: ada).status == 0)
        try await daemon.writes("ended as succeeded")
        #expect(try await site.call("/runs/\(run)", as: lin).json["commands"]?[0]?["stdout"] == "cleaning light\n")
    }
}
