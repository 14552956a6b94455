// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import ProjectFiles
import RunPlan
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SystemIO

extension ConfigurationOption {
    /// Returns the commit that a runbook's files come from, or `nil` if they are in no checkout.
    func revision(ofRunbook path: String) -> ProjectRevision? {
        let main = (try? TextFile.readStored(self.resolvedPath).get()).map {
            SourceFile(path: self.resolvedPath, text: String(decoding: $0, as: UTF8.self))
        }
        var revisions = Revisions(configuration: main.map { [$0] } ?? [], at: self.resolvedPath)
        // A pipe can be read only once.
        guard revisions.checkout(ofRunbook: path) != nil, (try? TextFile.readStored(path).get()) != nil else {
            return nil
        }
        let texts = Dictionary(RunbookFile.load(path).files.map { ($0.path, $0.text) }) { first, _ in first }
        return revisions.revision(ofRunbook: path, texts: texts)
    }
}

extension SelfhealConfiguration {
    /// The runbooks under `watch` as they are in the files; one that has errors is left out with a message.
    func catalogue(in cluster: String?) -> [RunbookEntry] {
        let paths = (self.watchedRunbooks + self.manualRunbooks).map(\.value)
        let groups = RunbookEntry.groups(ofFiles: paths)
        return paths.enumerated().compactMap { index, path in
            guard let plan = RunbookFile.load(path).plan else {
                Terminal.printMessage("\(path.printable) is left out, because it has errors; see 'selfheal check'")
                return nil
            }
            let watching = self.clusters(listing: path, isWatched: true)
            let isWatched = index < self.watchedRunbooks.count && cluster.flatMap { watching?.contains($0) } ?? true
            let autonomy = WatchRules.effective(plan, in: (try? self.selecting(cluster ?? watching?.first)) ?? self)
                .autonomy
            var entry = RunbookEntry(
                name: plan.runbook,
                title: plan.title,
                severity: plan.severity.rawValue,
                autonomy: isWatched ? autonomy.rawValue : "manual",
                clusters: self.clusters(listing: path)
                    ?? self.declaredClusters,
                mayStart: true
            )
            entry.group = groups[path]
            entry.addSchedules(of: plan, isWatched: isWatched, at: SystemWallClock().now)
            return entry
        }
    }
}
