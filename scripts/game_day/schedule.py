"""The faults of each night, in their order and in parts, and those that are played only by name."""

from . import faults as plain
from . import operations
from . import overlapping_faults as overlapping
from . import partial_faults as partial
from . import quorum_faults as quorum
from .fault import Fault

# Faults that the daemon should repair alone alternate with others, so that the shortened hour passes meanwhile.
NIGHTS: dict[str, list[list[type[Fault]]]] = {
    "combined": [
        [
            plain.TwoBrokersKilled,
            partial.ClientsCutOff,
            plain.BrokerKilled,
            partial.SickLeader,
            overlapping.HostLostThenCrash,
        ],
        [
            plain.DiskNearlyFull,
            overlapping.CrashDuringRepair,
            partial.CleanStop,
            plain.BrokerFrozen,
            overlapping.LastDirectoryOffline,
        ],
        [
            overlapping.CrashBesideHeldNode,
            overlapping.CrashOnFullDisk,
            partial.CrashLoop,
            partial.SecondCrash,
            overlapping.AllDownOneCorrupt,
            plain.Baseline,
        ],
    ],
    "zookeeper": [
        [
            plain.TwoBrokersKilled,
            plain.QuorumMajorityKilled,
            plain.AllBrokersKilled,
            plain.ForeignFile,
            overlapping.MemberThenBroker,
        ],
        [
            overlapping.HostLostThenCrash,
            partial.AddedBrokerDies,
            partial.CorruptCheckpoint,
            overlapping.CrashDuringRepair,
            partial.OneMoveStalls,
        ],
        [
            overlapping.CrashBesideHeldNode,
            plain.DisplacedLeaders,
            partial.FrozenRecovers,
            partial.ReadOnlyDirectory,
            overlapping.CrashDuringQuestion,
            plain.Baseline,
        ],
    ],
}

OTHERS: list[type[Fault]] = [
    *(plain.BrokerExitsAtStart, plain.BrokerCutOff, plain.LaggingFollower),
    *(plain.QuorumFollowerKilled, plain.QuorumLeaderKilled, plain.DiskFull, plain.DiskEmptied, plain.LastReplicaLost),
    *(plain.ForgottenThrottle, plain.MoveToLostBroker, plain.HangingTransaction),
    *(plain.ConsumerKilled, plain.MirrorTaskFailed, plain.PlannedReassignment, plain.SlowStart, plain.Maintenance),
    *(plain.NewClusterCrash, plain.NewClusterEmptyDisk),
    *(overlapping.CrashDuringSlowStart, overlapping.MemberHostLostAndCrash, overlapping.StaleReplica),
    *(quorum.AllBrokersCutOff, quorum.TwoBrokersCutOff, quorum.MembersWiped, quorum.ControllersReformatted),
    quorum.RecordsRemoved,
    *(operations.CertificatesExpire, operations.PasswordChanged),
    *(operations.RebootWithoutUnit, operations.Administration),
]

# Five faults that the daemon repairs alone when each is the first, with their minutes. The second hits another broker
# during the first one's cooldown, the fourth includes a broker that has already failed, and the fifth comes within the
# cooldown of cascade_failure.
HOUR: dict[type[Fault], int] = {
    plain.BrokerKilled: 0,
    plain.BrokerFrozen: 4,
    plain.DiskNearlyFull: 18,
    plain.TwoBrokersKilled: 28,
    plain.AllBrokersKilled: 42,
}


def night(mode: str) -> list[type[Fault]]:
    return [fault for part in NIGHTS.get(mode, []) for fault in part]


def part_of(mode: str, fault: type[Fault]) -> int | None:
    return next((number for number, part in enumerate(NIGHTS.get(mode, []), 1) if fault in part), None)


FAULTS: dict[str, type[Fault]] = {fault.name: fault for each in (*map(night, NIGHTS), OTHERS) for fault in each}
