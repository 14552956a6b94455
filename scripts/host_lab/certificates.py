"""A certificate authority for the brokers of a lab."""

import socket
import ssl
import time
from pathlib import Path

from .support import run
from .wire import TIMEOUT_SECONDS

YEAR = 365 * 86400
NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
# Only 'openssl ca' sets an expiry to the second, and it needs these settings.
SETTINGS = """[ca]
default_ca = lab
[lab]
database = {directory}/index
new_certs_dir = {directory}
certificate = {directory}/ca.pem
private_key = {directory}/ca.key
rand_serial = yes
serial = {directory}/serial
default_md = sha256
unique_subject = no
copy_extensions = copy
policy = names
[names]
commonName = supplied
"""


class Authority:
    def __init__(self, directory: Path) -> None:
        directory.mkdir()
        self._directory = directory
        self.certificate = directory / "ca.pem"
        (directory / "index").touch()
        (directory / "settings").write_text(SETTINGS.format(directory=directory))
        files = ["-keyout", str(directory / "ca.key"), "-out", str(self.certificate)]
        run("openssl", "req", "-x509", *NEW_KEY, "-subj", "/CN=lab", "-days", "3650", *files)

    def issue(self, host: str, expiry: float | None = None) -> str:
        """Returns a new key and its certificate as PEM. By default it is valid for a year."""
        key, request, settings = (self._directory / name for name in ("key", "request", "settings"))
        subject = ["-subj", f"/CN={host}", "-addext", f"subjectAltName=DNS:{host}"]
        run("openssl", "req", *NEW_KEY, *subject, "-keyout", key, "-out", request)
        end = time.strftime("%y%m%d%H%M%SZ", time.gmtime(expiry or time.time() + YEAR))
        signed = run("openssl", "ca", "-batch", "-notext", "-config", settings, "-enddate", end, "-in", request)
        return key.read_text() + signed

    def verify(self, host: str, port: int) -> None:
        """Connects as a new client does, and raises an OSError if that fails."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.certificate)
        with socket.create_connection((host, port), TIMEOUT_SECONDS) as connection:
            context.wrap_socket(connection, server_hostname=host).close()
