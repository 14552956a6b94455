// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures

extension Site {
    private static let nginx = "/usr/sbin/nginx"
    static let hasProxy = FileManager.default.fileExists(atPath: nginx)

    /// Starts nginx in front of a site with a sub-path, as the manual configures it; the caller must stop it.
    func serveProxy() async throws -> Running {
        let directory = self.project.directory
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map { "\($0)_temp_path \(directory)/\($0);" }
        let text = """
            daemon off;
            master_process off;
            pid \(directory)/nginx.pid;
            error_log stderr notice;
            events {}
            http {
              access_log off;
              \(paths.joined(separator: " "))
              server {
                listen 127.0.0.1:\(self.publicPort);
                location / { return 404; }
                location /selfheal/ { proxy_pass http://127.0.0.1:\(self.port)/; }
              }
            }

            """
        _ = try Selfheal.write(text, "nginx.conf", in: directory)
        let proxy = try Running(["-e", "stderr", "-c", "\(directory)/nginx.conf"], program: Self.nginx)
        // It has opened its sockets when it logs its limits.
        try await proxy.says("RLIMIT_NOFILE")
        return proxy
    }
}
