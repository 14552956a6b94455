// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A real mail server (aiosmtpd, from Debian's `python3-aiosmtpd`) that reports what it receives.
///
/// It parses each message with Python's `email` package, so tests see how independent software reads our output. The
/// server exits when its standard input closes, so it never outlives the test.
package final class MailSink {
    /// One mail as the server saw it.
    package struct Mail: Decodable, Hashable, Sendable {
        package var from: String
        package var to: [String]
        /// The raw message, after dot-unstuffing.
        package var raw: String
        package var headers: [[String]]
        /// The decoded plain text and HTML.
        package var body: String
        package var html: String
        /// Whether the connection was encrypted, and the user who logged in.
        package var tls: Bool
        package var login: String?
        /// The name that the client sent with EHLO.
        package var hello: String
        /// The defects that the parser found.
        package var defects: [String]

        package func header(_ name: String) -> String? {
            self.headers.first { $0[0].lowercased() == name.lowercased() }?[1]
        }
    }

    package struct Certificate: Sendable {
        package var certificate: String
        package var key: String

        /// Creates a self-signed certificate for `localhost` and 127.0.0.1.
        package init(in directory: String) async throws {
            self.certificate = "\(directory)/certificate.pem"
            self.key = "\(directory)/key.pem"
            let status = try await runProgram(
                "/usr/bin/openssl",
                [
                    "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                    "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1",
                    "-keyout", self.key, "-out", self.certificate,
                ]
            )
            guard status == 0 else {
                throw CocoaError(.fileWriteUnknown)
            }
        }
    }

    package struct Unavailable: Error, CustomStringConvertible {
        package var description: String {
            "the mail sink did not start; apt-get install python3-aiosmtpd"
        }
    }

    package let port: UInt16
    private let process: TestProcess
    /// The number of bytes of output that have been read.
    private var offset: Int

    /// With a certificate the server demands STARTTLS, or speaks TLS from the first byte if that is `implicit`.
    package init(tls: Certificate? = nil, implicit: Bool = false, password: String? = nil) async throws {
        let options = [tls?.certificate ?? "", tls?.key ?? "", password ?? "", implicit ? "implicit" : ""]
        let words = ["-c", Self.program] + options
        let process = try TestProcess("/usr/bin/python3", words, input: .interactive, output: .captured)
        guard let line = try? await Self.line(of: process, at: 0),
            let port = UInt16(String(decoding: line, as: UTF8.self))
        else {
            process.stop()
            throw Unavailable()
        }
        self.process = process
        self.port = port
        self.offset = line.count + 1
    }

    deinit {
        self.stop()
    }

    /// Waits for the next mail.
    package func next() async throws -> Mail {
        let line = try await Self.line(of: self.process, at: self.offset)
        self.offset += line.count + 1
        return try JSONDecoder().decode(Mail.self, from: line)
    }

    package func stop() {
        self.process.stop()
    }

    private static func line(of process: TestProcess, at offset: Int) async throws -> Data {
        var line = Data()
        try await process.wait(to: "write a line") { captured in
            guard let end = captured.output[offset...].range(of: Data("\n".utf8)) else { return false }
            line = Data(captured.output[offset..<end.lowerBound])
            return true
        }
        return line
    }

    // Takes certificate, key, password and "implicit"; refuses recipients called "nobody", and everything from "spammer".
    // Defers recipients called "grey" once, and those called "full" always.
    private static let program = """
        import asyncio, email, email.policy, json, os, ssl, sys, threading, warnings
        warnings.simplefilter("ignore")
        from aiosmtpd.smtp import SMTP, AuthResult
        certificate, key, password, implicit = sys.argv[1:5]

        def content(mail, subtype):
            part = mail.get_body((subtype,))
            return "" if part is None else part.get_content()

        class Handler:
            seen = set()

            async def handle_MAIL(self, server, session, envelope, address, options):
                if address.startswith("spammer"):
                    return "550 5.7.1 not from you"
                if address.startswith("hasty"):
                    return "451 4.7.1 try again later"
                envelope.mail_from = address
                return "250 OK"

            async def handle_RCPT(self, server, session, envelope, address, options):
                if address.startswith("nobody"):
                    return "550 5.1.1 no such mailbox"
                if address.startswith("full") or address.startswith("grey") and address not in self.seen:
                    self.seen.add(address)
                    return "450 4.2.0 try again later"
                envelope.rcpt_tos.append(address)
                return "250 OK"

            async def handle_DATA(self, server, session, envelope):
                mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
                print(json.dumps({
                    "from": envelope.mail_from, "to": envelope.rcpt_tos,
                    "raw": envelope.content.decode("latin-1"),
                    "headers": [[name, str(value)] for name, value in mail.items()],
                    "body": content(mail, "plain"), "html": content(mail, "html"),
                    "tls": server.transport.get_extra_info("sslcontext") is not None, "login": session.auth_data,
                    "hello": session.host_name,
                    "defects": [type(d).__name__ for part in mail.walk() for d in part.defects],
                }), flush=True)
                return "250 2.0.0 kept as number one"

        def authenticate(server, session, envelope, mechanism, data):
            good = data.password == password.encode()
            return AuthResult(success=good, handled=False, auth_data=data.login.decode() if good else None)

        context = None
        if certificate:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            context.load_cert_chain(certificate, key)

        async def main():
            loop = asyncio.get_running_loop()
            server = await loop.create_server(lambda: SMTP(
                Handler(), hostname="sink", loop=loop, tls_context=None if implicit else context,
                require_starttls=bool(certificate and not implicit),
                authenticator=authenticate if password else None, auth_required=bool(password),
                auth_require_tls=not password or bool(certificate and not implicit)), "127.0.0.1", 0, ssl=context if implicit else None)
            print(server.sockets[0].getsockname()[1], flush=True)
            await asyncio.Event().wait()

        def leave():
            sys.stdin.read()
            os._exit(0)

        threading.Thread(target=leave, daemon=True).start()
        asyncio.run(main())
        """
}
