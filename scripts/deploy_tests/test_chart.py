"""Renders the Helm chart, and starts the daemon as its pods would."""

import base64
import glob
import json
import shutil
import subprocess
from typing import Any

from .pod import IS_ROOT, Pod, as_user
from .support import DEPLOY, SELFHEAL, TIME_LIMIT, Case, documents, example, get, run, tool

CHART = DEPLOY / "helm/selfheal"
# The tests have no API server.
OUTSIDE = "config.kubernetes=null"
RUNBOOK = """runbook: hello
steps:
  - id: greet
    run: { local: true, command: [echo, "${{ run.id }}"], effect: reads }
"""


class ChartTests(Case):
    def helm(self, *settings: str, status: int = 0) -> str:
        files = [f"--values={path}" for path in sorted(self.directory.glob("values*.yaml"))]
        words = ["template", "heal", str(CHART), "--namespace=ops", *files, *(f"--set={text}" for text in settings)]
        return run(tool("helm", "kubernetes-helm"), *words, status=status)

    def render(self, *settings: str) -> dict[str, Any]:
        """Returns the objects by kind and name, with the namespace if it is not the release's."""
        return {
            "{} {namespace}/{name}".format(item["kind"], **item["metadata"]).replace(" ops/", " "): item
            for item in documents(self.helm(*settings))
        }

    def test_lint_accepts_the_chart_and_its_version_is_the_programs(self) -> None:
        run(tool("helm", "kubernetes-helm"), "lint", "--strict", CHART)
        chart = documents((CHART / "Chart.yaml").read_text())[0]
        self.assertEqual(chart["appVersion"], run(SELFHEAL, "--version").strip())

    def test_the_default_is_one_daemon_on_a_volume_without_rights(self) -> None:
        objects = self.render()
        kinds = ["ConfigMap", "Deployment", "PersistentVolumeClaim", "Service", "ServiceAccount"]
        self.assertEqual(sorted(objects), [f"{kind} heal-selfheal" for kind in kinds])
        self.assertEqual(objects["Deployment heal-selfheal"]["spec"]["strategy"], {"type": "Recreate"})
        configuration = documents(objects["ConfigMap heal-selfheal"]["data"]["selfheal.yaml"])[0]
        self.assertEqual(configuration["kubernetes"], {"in_cluster": True})

    def test_the_chart_writes_only_the_exceptions_that_are_needed(self) -> None:
        def exceptions(*settings: str) -> dict[str, Any]:
            http = documents(self.render(*settings)["ConfigMap heal-selfheal"]["data"]["selfheal.yaml"])[0]["http"]
            return {key: value for key, value in http.items() if key.startswith("allow_")}

        self.assertEqual(exceptions(), {"allow_plain_http": True, "allow_anonymous": ["metrics"]})
        self.assertEqual(exceptions("config.http.tls.key=a", "config.http.metrics.enabled=false"), {})

    def test_roles_grant_only_what_healing_needs(self) -> None:
        pods = {"pods": ["get", "list"], "pods/eviction": ["create"], "statefulsets": ["get"]}
        pods |= {"strimzipodsets": ["get"]}
        scaling = {"statefulsets/scale": ["get", "patch"]}
        for allowed, expected in (("false", pods), ("true", pods | scaling)):
            objects = self.render("rbac.namespaces={a,b}", f"rbac.allowScaling={allowed}", "healer.enabled=false")
            self.assertEqual({key.split()[0] for key in objects}, {"ServiceAccount", "Role", "RoleBinding"})
            for namespace in "ab":
                rules = objects[f"Role {namespace}/heal-selfheal-ops"]["rules"]
                self.assertEqual({name: rule["verbs"] for rule in rules for name in rule["resources"]}, expected)

    def test_the_optional_objects_select_the_daemon_and_not_the_operator(self) -> None:
        options = ["operator.enabled=true", "serviceMonitor.enabled=true", "ha.enabled=true", "ha.secret=store"]
        options += ["config.http.metrics.token=$\\{TOKEN\\}", "serviceMonitor.authorization.credentials.name=scraper"]
        objects = self.render(*options, "istio.enabled=true", "istio.gateways={edge}", "istio.hosts={heal.example.com}")

        def selected(selector: dict[str, str], kinds: tuple[str, ...]) -> list[str]:
            labels = {
                key: item["spec"].get("template", item)["metadata"]["labels"]
                for key, item in objects.items()
                if item["kind"] in kinds
            }
            return [key for key in labels if selector.items() <= labels[key].items()]

        service, monitor = objects["Service heal-selfheal"]["spec"], objects["ServiceMonitor heal-selfheal"]["spec"]
        self.assertEqual(selected(service["selector"], ("Deployment", "StatefulSet")), ["StatefulSet heal-selfheal"])
        self.assertEqual(selected(monitor["selector"]["matchLabels"], ("Service",)), ["Service heal-selfheal"])
        self.assertEqual(monitor["endpoints"][0]["port"], service["ports"][0]["name"])
        self.assertEqual(monitor["endpoints"][0]["authorization"], {"credentials": {"name": "scraper"}})
        self.assertEqual(objects["VirtualService heal-selfheal"]["spec"]["gateways"], ["mesh", "edge"])

    def test_invalid_values_are_refused_by_name(self) -> None:
        for setting, message in {
            "replicaCount=2": "set ha.enabled=true",
            "ha.enabled=true": "needs ha.secret",
            "config.store.folder=/data": "config.store.folder is set by the chart",
            "rbac.namespace=kafka": "'namespace' not allowed",
            "userId=0": "userId",
            "runbooks.selfheal\\.yaml=x": "rename it",
            "istio.enabled=true,istio.gateways={edge},config.http.metrics.enabled=false": "istio.hosts",
            "service.type=LoadBalancer": "set config.http.tls",
            "service.type=NodePort,config.http.allow_plain_http=true": "set config.http.metrics.token",
            "config.http.url=https://heal.example.com": "set config.http.metrics.token",
            "istio.enabled=true,istio.gateways={edge},istio.hosts={heal.example.com}": "set config.http.metrics.token",
        }.items():
            self.assertIn(message, self.helm(setting, status=1))

    def test_the_examples_for_kubernetes_and_strimzi_are_valid_values(self) -> None:
        plain = {"config": documents(example("integrations/kubernetes.md", "selfheal.yaml"))[0]}
        for values in (plain, example("integrations/kubernetes.md", "strimzi.yaml")):
            self.write("values.yaml", values)
            text = self.render()["ConfigMap heal-selfheal"]["data"]["selfheal.yaml"]
            watch = documents(text)[0]["watch"]
            run(SELFHEAL, "check", "--strict", self.write("selfheal.yaml", text), *watch["runbooks"], *watch["manual"])

    def test_the_daemon_works_as_a_user_that_the_platform_assigns(self) -> None:
        objects = self.render(OUTSIDE, "userId=platform", "config.people[0].name=ada")
        spec = objects["Deployment heal-selfheal"]["spec"]["template"]["spec"]
        self.assertFalse({"runAsUser", "runAsGroup", "fsGroup"} & spec["securityContext"].keys())
        spec["securityContext"] |= {"runAsUser": 54321, "fsGroup": 54321}
        pod = Pod(self, "heal", spec, {"heal-selfheal": objects["ConfigMap heal-selfheal"]["data"]})
        pod.start()
        pod.execute("token", "create", "--for", "ada")
        pod.execute("freeze", "--reason", "a new platform")
        self.assertIn("a new platform", pod.execute("status"))

    def test_the_documented_values_start_reload_and_restart(self) -> None:
        self.write("values.yaml", example("production/deploy.md", "values.yaml"))
        self.write("values2.yaml", {"runbooks": {"hello.yaml": RUNBOOK}, "config": {"watch": {"manual": "hello.yaml"}}})
        token = "config.http.alertmanager.token=$\\{file:/run/secrets/selfheal/token\\}"
        objects = self.render(OUTSIDE, token)
        template = objects["Deployment heal-selfheal"]["spec"]["template"]
        sources = {
            "heal-selfheal": objects["ConfigMap heal-selfheal"]["data"],
            "selfheal-env": {"SLACK_URL": "https://127.0.0.1:1/hook"},
            "selfheal-files": {"token": "a-token-for-alertmanager"},
        }
        pod = Pod(self, "heal", template["spec"], sources)
        process = pod.start()
        self.assertIn("succeeded", pod.execute("run", pod.path("/etc/selfheal/hello.yaml")))
        pod.execute("token", "create", "--for", "ada")

        changed = self.render(OUTSIDE, token, "config.cluster.kafka_brokers[0].host=added.invalid")
        self.assertEqual(changed["Deployment heal-selfheal"]["spec"]["template"], template)
        pod.update(sources | {"heal-selfheal": changed["ConfigMap heal-selfheal"]["data"]})
        metrics = "http://127.0.0.1:9480/metrics"
        self.wait_for(process, "pod.log", "the daemon has reloaded", lambda: "added.invalid" in (get(metrics) or ""))

        process.terminate()
        self.assertEqual(process.wait(TIME_LIMIT), 0)
        pod.start()
        self.assertIn("hello", pod.execute("runs"))

    def test_an_instance_with_postgresql_becomes_the_leader(self) -> None:
        programs = sorted(glob.glob("/usr/lib/postgresql/*/bin"))[-1]
        data = self.directory / "postgres"
        data.mkdir(0o700)
        if IS_ROOT:
            shutil.chown(data, "postgres")
        options = ["--auth=trust", "--username=selfheal", "--no-sync", "--no-locale", "-E", "UTF8"]
        run(*as_user("postgres"), f"{programs}/initdb", *options, data, cwd=data)
        server = self.start("postgres.log", *as_user("postgres"), f"{programs}/postgres", "-D", data, "-F", "-k", "")
        probe = [f"{programs}/pg_isready", "--quiet", "--host=127.0.0.1"]
        self.wait_for(server, "postgres.log", "PostgreSQL is ready", lambda: subprocess.call(probe) == 0)

        self.write("values.yaml", example("production/deploy.md", "ha.yaml"))
        objects = self.render(OUTSIDE)
        secret = {
            "postgres-url": "postgres://selfheal@127.0.0.1/postgres",
            "audit-signing.key": base64.b64encode(bytes(range(32))).decode(),
        }
        sources = {"heal-selfheal": objects["ConfigMap heal-selfheal"]["data"], "selfheal-store": secret}
        pod = Pod(self, "heal-selfheal-1", objects["StatefulSet heal-selfheal"]["spec"]["template"]["spec"], sources)
        pod.start()
        status = pod.execute("cluster", "status", "--format", "json")
        self.assertEqual(json.loads(status)["leader"], "heal-selfheal-1")
        self.assertIn("http://heal-selfheal-1.heal-selfheal-peers.ops.svc:9480", status)
        self.assertIn("Service heal-selfheal-peers", objects)
