// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc
import RunVocabulary

/// Checks that a directory is our lab.
///
/// The default directory has a predictable name in a world-writable location, so the owner is checked and links are not
/// followed.
extension Layout {
    private static let markerText = "A selfheal lab. Remove it with 'selfheal lab down'.\n"

    /// The command-line option that selects this lab.
    ///
    /// It is empty for the default lab.
    package var option: String {
        self.directory == LabOptions.defaultDirectory ? "" : " --folder \(ShellWords.quote(self.directory))"
    }

    /// Claims a directory that does not exist or is empty.
    func claim() throws(LabError) {
        if mkdir(self.directory, 0o700) != 0 {
            guard errno == EEXIST else {
                throw LabError(.file, "the directory '\(self.directory)' cannot be created: \(Files.reason())")
            }
            try self.requireOwnDirectory(else: .directoryTaken)
            guard !Files.exists(self.marker) else {
                throw LabError(
                    .directoryTaken,
                    "there is already a lab in '\(self.directory)'; remove it first with 'selfheal lab "
                        + "down\(self.option)'"
                )
            }
            guard Files.names(in: self.directory).isEmpty else {
                throw LabError(.directoryTaken, "the directory '\(self.directory)' is not empty; choose another one")
            }
        }
        // If two processes race, only one creates the marker.
        try Files.write(self.marker, Self.markerText, isNew: true)
    }

    func requireMarker() throws(LabError) {
        guard Files.exists(self.directory) else {
            throw LabError(
                .notALab,
                "there is no lab in '\(self.directory)'; start one with 'selfheal lab up\(self.option)'"
            )
        }
        try self.requireOwnDirectory(else: .notALab)
        guard Files.exists(self.marker) else {
            throw LabError(.notALab, "'\(self.directory)' is not a lab, so it was not changed")
        }
    }

    private func requireOwnDirectory(else code: LabError.Code) throws(LabError) {
        var status = stat()
        guard lstat(self.directory, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else {
            throw LabError(code, "'\(self.directory)' is not a directory; choose another one")
        }
        guard status.st_uid == geteuid() else {
            throw LabError(code, "'\(self.directory)' belongs to another user; choose another directory")
        }
    }
}
