// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Asks systemd which nodes of a machine it would stop or restart together with some units.
package struct UnitDependents: Sendable {
    /// The number of units that are followed.
    private static let unitLimit = 200

    /// Prints all names of the running units that a stop of its arguments reaches, or fails at the limit.
    ///
    /// It prints nothing on a host without systemd.
    package static let script = #"""
        set -f
        seen=' ' count=0
        links=RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo
        while [ $# -gt 0 ]; do
            unit=$1 names=$1 state=
            shift
            case $seen in *" $unit "*) continue ;; esac
            seen="$seen$unit " count=$((count + 1))
            [ "$count" -le \#(unitLimit) ] || exit 1
            for word in $(systemctl show --property="Names,ActiveState,$links" -- "$unit" 2>/dev/null); do
                case $word in *=*) key=${word%%=*} word=${word#*=} ;; esac
                case ,$links, in *",$key,"*) set -- "$@" $word ;; esac
                case $key in Names) names="$names $word" ;; ActiveState) state=$word ;; esac
            done
            case $state in inactive | failed) ;; *) printf '%s\n' $names ;; esac
        done
        """#

    /// Prints the units that conflict with its arguments or with the units that their start pulls in.
    ///
    /// systemd pulls in the dependencies of a named unit even if that is active, but not those of other active units.
    package static let conflictsScript = #"""
        set -f
        seen=' ' count=0 named=" $* "
        while [ $# -gt 0 ]; do
            unit=$1 pulled= conflicts= state=
            shift
            case $seen in *" $unit "*) continue ;; esac
            seen="$seen$unit " count=$((count + 1))
            [ "$count" -le \#(unitLimit) ] || exit 1
            for word in $(systemctl show --property=ActiveState,Requires,BindsTo,Wants,Conflicts,ConflictedBy -- "$unit" 2>/dev/null); do
                case $word in *=*) key=${word%%=*} word=${word#*=} ;; esac
                case $key in ActiveState) state=$word ;; Conflict*) conflicts="$conflicts $word" ;; *) pulled="$pulled $word" ;; esac
            done
            case $named in *" $unit "*) state=named ;; esac
            case $state in named | inactive | failed) set -- "$@" $pulled; printf '%s\n' $conflicts ;; esac
        done
        """#

    /// The arguments of ``script``.
    package let units: [String]
    /// The nodes of the machine that have other units.
    private let candidates: [(node: NodeName, units: [String])]

    /// Returns `nil` if no node could depend on the units, whose names lack `.service`.
    package init?(of units: [String], on target: NodeName, in inventory: Inventory) {
        self.units = Set(units).sorted()
        self.candidates = (units.isEmpty ? [] : inventory.nodes(onMachineOf: target)).compactMap { node in
            let cluster = inventory.cluster(of: node)
            let others = cluster.possibleServices(of: node).compactMap(\.unit).filter { !units.contains($0) }
            return others.isEmpty || node.pod != nil ? nil : (node.name, others)
        }
        guard !self.candidates.isEmpty else {
            return nil
        }
    }

    /// The nodes that may depend on the units.
    package var possibleNodes: [NodeName] { self.candidates.map(\.node) }

    /// Returns the dependent nodes with their units, given the output of ``script``.
    package func found(in output: String) -> [(node: NodeName, unit: String)] {
        let names = Set(output.split(whereSeparator: \.isNewline).map(String.init))
        return self.candidates.compactMap { node, units in
            units.first { names.contains($0) || names.contains("\($0).service") }.map { (node, $0) }
        }
    }
}
