// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProjectFiles
import RunPlan
import RunbookLanguage
import SelfhealConfiguration
import Synchronization

/// Reads the inputs of one load and records them, or replays those of an earlier load.
final class InputReader: Sendable {
    private let replayed: FileSnapshot.Inputs?
    /// Called with each path before it is read from the file system, even if there is no such file.
    private let willRead: @Sendable (String) -> Void
    private let recorded = Mutex(FileSnapshot.Inputs())

    init(willRead: @escaping @Sendable (String) -> Void) {
        self.replayed = nil
        self.willRead = willRead
    }

    init(replaying inputs: FileSnapshot.Inputs) {
        self.replayed = inputs
        self.willRead = { _ in }
    }

    var inputs: FileSnapshot.Inputs {
        self.replayed ?? self.recorded.withLock { $0 }
    }

    /// Only a file that the user names may be a pipe.
    func read(_ path: String, mayBePipe: Bool = false) -> Result<[UInt8], TextFile.Problem> {
        guard BuiltinPath.name(in: path) == nil else {
            return TextFile.read(path)
        }
        if let replayed = self.replayed {
            return replayed.files[path].map { .success(Array($0.utf8)) }
                ?? .failure(TextFile.Problem(reason: "no such file or directory", isMissing: true))
        }
        self.willRead(path)
        let result = mayBePipe ? TextFile.read(path) : TextFile.readStored(path)
        if case .success(let bytes) = result {
            self.recorded.withLock { $0.files[path] = String(decoding: bytes, as: UTF8.self) }
        }
        return result
    }

    func runbook(at path: String) -> RunbookFile {
        RunbookFile.load(path) { self.read($0, mayBePipe: $0 == path) }
    }

    /// Loads the configuration, with `mainText` in place of its main file if that is given.
    func configuration(
        from loader: ConfigurationLoader,
        isForPaging: Bool = false,
        mainText: String? = nil
    ) -> LoadedConfiguration? {
        var loader = loader
        loader.sources.read = { self.read($0).mapError { .init(reason: $0.reason, isMissing: $0.isMissing) } }
        loader.sources.list = { [list = loader.sources.list] (path) throws(ConfigurationSources.Unreadable) in
            if let replayed = self.replayed {
                return replayed.directories?[path]?.sorted { $0.key < $1.key }.map {
                    FoundRunbook(path: $0.key, hasTriggers: $0.value)
                }
            }
            if FileTree.exists(path) {
                self.willRead(ChangeMark.directory(path))
            }
            let found = try list(path)
            if let found {
                let entries = Dictionary(uniqueKeysWithValues: found.map { ($0.path, $0.hasTriggers) })
                self.recorded.withLock { $0.directories = ($0.directories ?? [:]).merging([path: entries]) { $1 } }
            }
            return found
        }
        loader.sources.readExternal = { [external = loader.sources.readExternal] key, servers in
            if let value = self.replayed?.values[key.name] {
                return .success(value)
            }
            let result = self.replayed == nil ? external?(key, servers) : nil
            if case .success(let value) = result {
                self.recorded.withLock { $0.values[key.name] = value }
            }
            return result ?? .failure(.init(reason: "it has not been read"))
        }
        return loader.load(leavingOutIncompleteChannels: isForPaging, needsCurrentNodes: !isForPaging) { path in
            mainText.map { .success(Array($0.utf8)) } ?? self.read(path, mayBePipe: true)
        }
    }
}
