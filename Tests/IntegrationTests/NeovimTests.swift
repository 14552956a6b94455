// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

extension IntegrationTests {
    // A third-party client works with the language server when set up as documented. Headless Neovim applies a quick
    // fix for a typo, goes to the definition, renames it and saves the file.
    @Suite struct NeovimTests {
        private static let runbook = """
            runbook: sample
            steps:
              - id: rest
                pause: 1s
                next: finnish_it
              - id: finish_it
                finish: { outcome: succeeded }

            """

        private static let session = """
            local function mistakes(count)
              assert(vim.wait(60000, function() return #vim.diagnostic.get(0) == count end), 'not ' .. count .. ' mistakes')
            end
            local function ask(method, line, column, more)
              vim.api.nvim_win_set_cursor(0, { line, column })
              local question = vim.tbl_extend('force', vim.lsp.util.make_position_params(), more or {})
              return vim.lsp.buf_request_sync(0, 'textDocument/' .. method, question, 60000)[1].result
            end
            local function say(text) io.stdout:write(tostring(text) .. '\\n') end

            mistakes(1)
            local place = { line = 4, character = vim.diagnostic.get(0)[1].col }
            local cures = ask('codeAction', 5, 10, { range = { start = place, ['end'] = place }, context = { diagnostics = {} } })
            vim.lsp.util.apply_workspace_edit(cures[1].edit, 'utf-16')
            mistakes(0)
            local found = ask('definition', 5, 12)
            say((found[1] or found).range.start.line)
            say(#ask('references', 6, 10, { context = { includeDeclaration = true } }))
            say(ask('hover', 4, 5).contents.value:find('pause') ~= nil)
            say(vim.inspect(ask('completion', 5, 10)):find('finish_it') ~= nil)
            say(vim.inspect(ask('documentSymbol', 1, 0)):find('rest') ~= nil)
            vim.lsp.util.apply_workspace_edit(ask('rename', 6, 10, { newName = 'done' }), 'utf-16')
            vim.cmd('write')
            """

        @Test func `a runbook is fixed in Neovim`() async throws {
            let directory = "/tmp/selfheal-neovim-\(UUID().uuidString.prefix(8))"
            defer { try? FileManager.default.removeItem(atPath: directory) }
            let page = try String(
                contentsOfFile: "\(Selfheal.repository)/docs/write-runbooks/editors.md",
                encoding: .utf8
            )
            let setUp = try #require(page.firstMatch(of: /```lua\n([^`]*)```/)?.1)
            let file = try Selfheal.write(Self.runbook, "sample.yaml", in: directory)
            let words = [
                "--headless", "-u", try Selfheal.write(String(setUp), "init.lua", in: directory), file,
                "+luafile \(try Selfheal.write(Self.session, "session.lua", in: directory))", "+quitall!",
            ]
            let environment = [
                "PATH": URL(filePath: Selfheal.path).deletingLastPathComponent().path, "HOME": directory,
            ]
            let outcome = try await Running(words, program: "/usr/bin/nvim", environment: environment).end()
            #expect(outcome.output == "5\n2\ntrue\ntrue\ntrue\n", "\(outcome)")
            #expect(
                try String(contentsOfFile: file, encoding: .utf8) == Self.runbook.replacing(/finn?ish_it/, with: "done")
            )
        }
    }
}
