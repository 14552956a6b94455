// Exposes libssh to Swift.
#include <libssh/libssh.h>
#include <libssh/callbacks.h>
// The server header declares the keep-alive function, which clients use too.
#include <libssh/server.h>
