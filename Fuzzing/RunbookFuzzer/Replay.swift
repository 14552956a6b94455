// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HostileCorpus

#if FUZZING
/// The entry point that libFuzzer calls with each input.
///
/// The `main` function is libFuzzer's.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzOneInput(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    Intake.take(Array(UnsafeBufferPointer(start: start, count: count)))
    return 0
}
#else
import Foundation

/// Replays inputs without libFuzzer.
///
/// `RunbookFuzzer FILE…` passes each file to the fuzz target, and `RunbookFuzzer --corpus FOLDER` writes the initial
/// corpus.
@main enum Replay {
    static func main() throws {
        let words = Array(CommandLine.arguments.dropFirst())
        guard words.first == "--corpus" else {
            for path in words {
                Intake.take(try Array(Data(contentsOf: URL(filePath: path))))
            }
            return
        }
        let directory = URL(filePath: words.count > 1 ? words[1] : ".")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        for hostile in HostileCorpus.refused + (words.last == "large" ? HostileCorpus.large : []) {
            let name = hostile.name.replacingOccurrences(of: " ", with: "-") + ".yaml"
            try Data(hostile.bytes).write(to: directory.appending(path: name))
        }
    }
}
#endif
