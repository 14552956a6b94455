// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import Testing

@Suite struct BuiltinPathTests {
    @Test(arguments: [
        ("builtin:b", "runbooks/a.yaml", "builtin:b"), ("builtin:b.yaml", "a.yaml", "builtin:b"),
        ("b", "builtin:a", "builtin:b"), ("./b.yaml", "builtin:a.yaml", "builtin:b"),
        ("b", "builtin:incidents/a", "builtin:incidents/b"), ("b", "runbooks/a.yaml", "runbooks/b.yaml"),
    ])
    func `a call from or to a built-in runbook stays in the library`(name: String, caller: String, path: String) {
        #expect(RunbookLoader.path(of: name, from: caller) == path)
    }
}
