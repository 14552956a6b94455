// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
package import Testing

/// Compares text for people with `Tests/Transcripts/TARGET/NAME.txt`.
package func expectTranscript(_ text: String, _ name: String, at location: SourceLocation = #_sourceLocation) {
    expectRecorded(text + "\n", in: "Tests/Transcripts/\(location.moduleName)/\(name).txt", at: location)
}

/// Compares text with a file of the repository, or rewrites the file if `SELFHEAL_RECORD` is 1.
package func expectRecorded(_ text: String, in path: String, at location: SourceLocation = #_sourceLocation) {
    let file = URL(filePath: #filePath).appending(path: "../../../../\(path)").standardizedFileURL
    let recorded = try? String(contentsOf: file, encoding: .utf8)
    guard recorded != text else {
        return
    }
    guard ProcessInfo.processInfo.environment["SELFHEAL_RECORD"] == "1" else {
        let problem = recorded.map { "differs:\n" + difference(from: $0, to: text) } ?? "does not exist."
        let help = "If the new text is right, run this test with SELFHEAL_RECORD=1 and commit the file."
        Issue.record("\(path) \(problem)\n\(help)", sourceLocation: location)
        return
    }
    do {
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try text.write(to: file, atomically: true, encoding: .utf8)
    } catch {
        Issue.record(error, sourceLocation: location)
    }
}

/// Shows the first line in which two texts differ.
private func difference(from old: String, to new: String) -> String {
    let (before, after) = (old.components(separatedBy: "\n"), new.components(separatedBy: "\n"))
    let equal = zip(before, after).prefix { $0 == $1 }.count
    return """
        line \(equal + 1) was: \(before.dropFirst(equal).first ?? "(end of file)")
        line \(equal + 1) is:  \(after.dropFirst(equal).first ?? "(end of file)")
        """
}
