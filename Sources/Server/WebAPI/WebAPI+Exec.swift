// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunVocabulary

extension WebAPI {
    var execRoute: APIRoute {
        let control = self.control
        return .post(
            "/exec",
            "exec",
            "Starts one command on the selected nodes. It needs the permission 'start:@exec', which no wildcard grants.",
            rule: .permission(.start),
            parameters: [Self.idempotencyKey],
            status: 201
        ) { (call, body: AdHocOrder) in
            try await control.exec(body, idempotencyKey: call.request.header("idempotency-key"), as: call.principal)
        }
    }
}
