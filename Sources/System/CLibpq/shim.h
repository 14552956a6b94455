#pragma once
#include <libpq-fe.h>

// libpq 13 lacks these. Weak references let the program start with it, and only the PostgreSQL store calls them.
#pragma weak PQenterPipelineMode
#pragma weak PQexitPipelineMode
#pragma weak PQpipelineSync

static inline int clibpq_enter_pipeline_mode(PGconn *connection) {
    return PQenterPipelineMode(connection);
}

static inline int clibpq_exit_pipeline_mode(PGconn *connection) {
    return PQexitPipelineMode(connection);
}

static inline int clibpq_pipeline_sync(PGconn *connection) {
    return PQpipelineSync(connection);
}
