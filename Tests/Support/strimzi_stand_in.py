"""Stands in for Strimzi's listeners and for its Drain Cleaner, on loopback.

Usage: strimzi_stand_in.py DIRECTORY API_URL WEBHOOK_PORT LISTENER_PORT BROKER_PORT...

DIRECTORY has user.crt and user.key. While it has a file 'legacy', the webhook leaves the refusal to a budget.
"""

import contextlib
import http.server
import json
import os
import select
import socket
import socketserver
import ssl
import sys
import threading
import urllib.request

directory, api, webhook_port, listener_port, *broker_ports = sys.argv[1:]


def server_context(verify: ssl.VerifyMode) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{directory}/user.crt", f"{directory}/user.key")
    context.load_verify_locations(f"{directory}/user.crt")
    context.verify_mode = verify
    return context


MUTUAL = server_context(ssl.CERT_REQUIRED)


class Listener(socketserver.BaseRequestHandler):
    """Passes a connection to 127.0.9.N on to the Nth scripted broker."""

    def handle(self) -> None:
        port = int(broker_ports[int(self.request.getsockname()[0].split(".")[3]) - 1])
        with contextlib.suppress(OSError), MUTUAL.wrap_socket(self.request, server_side=True) as client:
            with socket.create_connection(("127.0.0.1", port)) as broker:
                while True:
                    source = select.select([client, broker], [], [])[0][0]
                    if not (data := source.recv(65536)):
                        return
                    (broker if source is client else client).sendall(data)


class DrainCleaner(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["request"]
        if not request["dryRun"]:
            mark = urllib.request.Request(
                f"{api}/api/v1/namespaces/{request['namespace']}/pods/{request['name']}",
                json.dumps({"metadata": {"annotations": {"strimzi.io/manual-rolling-update": "true"}}}).encode(),
                {"Authorization": "Bearer admin", "Content-Type": "application/merge-patch+json"},
                method="PATCH",
            )
            trust = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=f"{directory}/api.crt"))
            urllib.request.build_opener(urllib.request.ProxyHandler({}), trust).open(mark).close()
        response = {"uid": request["uid"], "allowed": os.path.exists(f"{directory}/legacy")}
        if not response["allowed"]:
            response["status"] = {"code": 500, "message": "The pod will be rolled by the Strimzi Cluster Operator"}
        body = json.dumps({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response})
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


for number in range(len(broker_ports)):
    threading.Thread(target=Server((f"127.0.9.{number + 1}", int(listener_port)), Listener).serve_forever).start()
webhook = Server(("127.0.0.1", int(webhook_port)), DrainCleaner)
webhook.socket = server_context(ssl.CERT_NONE).wrap_socket(webhook.socket, server_side=True)
print("listening", flush=True)
webhook.serve_forever()
