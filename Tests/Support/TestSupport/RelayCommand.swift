// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation

/// A command whose processes replace each other during a stop, faster than `/proc` can be scanned.
package enum RelayCommand {
    /// Returns a script that writes its process id to a file, and waits.
    ///
    /// On TERM, each of 200 processes starts the next one and exits. The last one keeps running.
    package static func script(reportingTo path: String) -> String {
        """
        relay() { [ "$1" = 0 ] && exec sleep 60; relay $(($1 - 1)) & exit 0; }
        trap 'relay 200' TERM
        sleep 60 &
        echo $$ >'\(path)'
        wait
        """
    }

    /// Kills the processes that remain in the command's session, and returns their ids.
    package static func killSurvivors(ofSession session: Int32) throws -> [Int32] {
        // A paused process cannot start another one, so the scan misses none.
        kill(-session, SIGSTOP)
        defer { kill(-session, SIGKILL) }
        return try FileManager.default.contentsOfDirectory(atPath: "/proc").compactMap { Int32($0) }.filter { process in
            guard getsid(process) == session,
                let line = try? String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8)
            else { return false }
            return !line.contains(") Z ") && !line.contains(") X ")
        }
    }
}
