// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import Testing

@Suite struct UnitTakedownTests {
    /// A question mark stands for unknown units.
    @Test(arguments: [
        ("sudo systemctl restart \"${UNIT}.service\" >/dev/null 2>&1", "keeper"), ("U=a; service $U stop", "a"),
        ("for u in a $UNIT; do systemctl stop $u; done", "a keeper"), ("systemctl stop app.target", "app.target"),
        ("systemctl stop $OTHER", "?"), ("UNIT=$(cat name); systemctl stop $UNIT", "keeper ?"),
        ("cat names | xargs systemctl stop", "?"), ("systemctl stop 'app@*'", "?"),
        ("systemctl stop a $(cat names)", "a ?"),
        ("systemctl --user stop $OTHER", ""), ("systemctl start $OTHER", ""),
        ("$SUDO systemctl stop $UNIT", "keeper"), ("find /etc/app -exec systemctl stop {} +", "?"),
    ])
    func `a variable stands for each value that it can have`(script: String, units: String) {
        let takedown = UnitTakedown(script: script, environment: ["UNIT": "keeper"])
        #expect((takedown.units + (takedown.hasUnknownUnits ? ["?"] : [])).joined(separator: " ") == units)
    }

    @Test(arguments: [
        "ssh h", "sshpass -e ssh h", "docker exec c", "podman -c h container exec -u root c", "kubectl exec p --",
        "docker compose -f a.yaml exec -T c", "lxc exec c --", "systemd-run -M c", "systemd-run --host=h",
    ])
    func `a command in a container or on another host stops no unit of this host`(prefix: String) {
        #expect(UnitTakedown(script: "\(prefix) systemctl stop a; systemctl stop b").units == ["b"])
    }
}
