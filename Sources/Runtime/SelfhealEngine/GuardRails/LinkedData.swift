// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunPorts
import RunVocabulary

/// Makes a deletion a wipe if its host shows that symbolic links lead it to a node's data.
struct LinkedData: ActionStage {
    private static let timeout = Milliseconds.seconds(20)

    /// Succeeds if none of the patterns `$2`… overlaps a directory on the lines of `$1`, with all links resolved.
    ///
    /// The matches of a pattern's last part are not resolved, because deleting a link leaves its destination.
    static let script = #"""
        IFS='
        '
        directories=$1
        shift
        resolve() {
            part=$1 rest=
            until real=$(readlink -f -- "${part:-/}"); do
                case $part in */*) rest=/${part##*/}$rest part=${part%/*} ;; *) exit 1 ;; esac
            done
            real=${real%/}${rest%/}
        }
        for directory in $directories; do
            resolve "$directory"
            data=$real/
            for pattern; do
                last=
                case $pattern in '~' | '~/'*) pattern=$HOME${pattern#?} ;; esac
                case ${pattern##*/} in *[*?[]*) last=/${pattern##*/} pattern=${pattern%/*}/ ;; esac
                for path in $pattern; do
                    resolve "$path"
                    case $real/ in "$data"*) exit 1 ;; esac
                    case $data in "$real"$last/*) exit 1 ;; esac
                done
            done
        done
        """#

    let inventory: Inventory
    let probes: any ProbeRunner

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        var completed = call
        completed.act = call.maySend ? await self.completing(call.act) : call.act
        var report = await next(completed)
        if completed.act.effectClass != call.act.effectClass, report.isRefusedByGuardRail,
            case .notSent(let reason) = report.ending
        {
            report.ending = .notSent(reason: "\(reason); a symbolic link may lead the deletion to a node's data")
        }
        return report
    }

    /// Asks the host, unless no node of its machine has data; without an answer, the deletion is a wipe.
    func completing(_ act: Action) async -> Action {
        guard !act.deletedPaths.isEmpty, act.effectClass != .wipes, !act.isLocal,
            let node = act.target.flatMap({ self.inventory[$0] }),
            case let directories = self.inventory.dataDirectories(beside: node), !directories.isEmpty
        else {
            return act
        }
        let patterns = act.deletedPaths.map { path in
            path.firstIndex(where: "{$`".contains).map { "\(path[..<$0])*" } ?? path
        }
        let words = ["sh", "-c", Self.script, "links", directories.joined(separator: "\n")] + patterns
        var request = ProbeRequest(question: .ssh(words), targets: [node.name], timeout: Self.timeout)
        request.become = act.setting.become.map(BecomeChoice.user) ?? BecomeChoice.none
        // The probe would resolve a reference to a secret, even one that a discovered label only imitates.
        if !directories.contains(where: ReferenceText.occurs),
            await self.probes.probe(request, in: self.inventory).first?.facts["exit_status"] == .int(0)
        {
            return act
        }
        var act = act
        act.effectClass = .wipes
        return act
    }
}
