// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary
import RunbookLanguage
package import RunbookSource
package import RunbookTesting
package import RunbookYAML

/// A test file with its runbook and the diagnostics for both.
package struct LoadedTests {
    package var files: [SourceFile] = []
    package var diagnostics: [Diagnostic] = []
    package var tests: TestFile?
    /// The runbook's path, if the test file names one.
    package var runbook: String?
    /// The paths of the runbooks that it calls.
    package var called: [String] = []
    package var plan: Plan?

    package static func load(_ path: String) -> LoadedTests {
        guard case .success(let bytes) = TextFile.read(path) else {
            return LoadedTests(diagnostics: RunbookFile.load(path).diagnostics)
        }
        return self.load(YAMLDocument.parse(path: path, bytes: bytes))
    }

    package static func load(_ document: YAMLDocument) -> LoadedTests {
        var loaded = LoadedTests(files: [document.file], diagnostics: document.diagnostics)
        guard let root = document.root else {
            return loaded
        }
        let name = TestFileReader.isTestFile(root) ? root["tests"]?.spannedText : nil
        let directory = TextFile.directory(of: document.file.path)
        let path = name.map { name in
            BuiltinPath.resolve(name.value, from: document.file.path)
                ?? (name.value.hasPrefix("/") || directory == "." ? name.value : "\(directory)/\(name.value)")
        }
        let file = path.map { RunbookFile.load($0) }
        let (draft, mistakes) = TestFileReader.draft(root, for: file?.plan)
        loaded.diagnostics = (loaded.diagnostics + mistakes).inSourceOrder()
        loaded.tests = loaded.diagnostics.hasErrors ? nil : draft
        guard let name = draft?.runbook, let runbook = path, let file else {
            return loaded
        }
        loaded.runbook = runbook
        loaded.plan = file.plan
        loaded.called = file.files.map(\.path).filter { $0 != runbook }
        if let plan = file.plan, loaded.tests == nil, let draft {
            // Nothing will run, so report every error now.
            loaded.diagnostics = (loaded.diagnostics + draft.mistakes(against: plan)).inSourceOrder()
        }
        if file.plan == nil {
            let errors = file.diagnostics.count { $0.severity == .error }
            let isThere = !file.isUnreadable
            let reason = isThere ? "it has \(errors.counted("error"))" : "there is no such file"
            loaded.diagnostics.append(.untestableRunbook(runbook, reason, at: name.span))
            if isThere {
                loaded.files += file.files
                loaded.diagnostics += file.diagnostics
            }
        }
        return loaded
    }
}
