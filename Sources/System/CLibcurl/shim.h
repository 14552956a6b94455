// Shims for the parts of <curl/curl.h> that Swift cannot import: variadic functions and one union. Each shim fixes the type of
// the third argument. Use the one that the option's manual page requires.
#pragma once
#include <curl/curl.h>

static inline CURLcode clibcurl_set_long(CURL *easy, CURLoption option, long value) {
    return curl_easy_setopt(easy, option, value);
}

static inline CURLcode clibcurl_set_offset(CURL *easy, CURLoption option, curl_off_t value) {
    return curl_easy_setopt(easy, option, value);
}

static inline CURLcode clibcurl_set_string(CURL *easy, CURLoption option, const char *value) {
    return curl_easy_setopt(easy, option, value);
}

static inline CURLcode clibcurl_set_pointer(CURL *easy, CURLoption option, const void *value) {
    return curl_easy_setopt(easy, option, value);
}

/// Allows only HTTP and SMTP, with or without TLS. The deprecated option is the one that every version has.
static inline CURLcode clibcurl_limit_protocols(CURL *easy) {
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wdeprecated-declarations"
    return curl_easy_setopt(easy, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS | CURLPROTO_SMTP | CURLPROTO_SMTPS));
#pragma clang diagnostic pop
}

/// Sets a copy of a text as a blob.
static inline CURLcode clibcurl_set_blob(CURL *easy, CURLoption option, const char *text, size_t length) {
    struct curl_blob blob = {(void *)text, length, CURL_BLOB_COPY};
    return curl_easy_setopt(easy, option, &blob);
}

static inline CURLcode clibcurl_set_list(CURL *easy, CURLoption option, struct curl_slist *value) {
    return curl_easy_setopt(easy, option, value);
}

/// The common signature of WRITEFUNCTION, HEADERFUNCTION and READFUNCTION.
typedef size_t (*clibcurl_bytes_callback)(char *bytes, size_t size, size_t count, void *context);

static inline CURLcode clibcurl_set_bytes_callback(CURL *easy, CURLoption option, clibcurl_bytes_callback callback) {
    return curl_easy_setopt(easy, option, callback);
}

static inline CURLcode clibcurl_set_prereq_callback(CURL *easy, curl_prereq_callback callback) {
    return curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, callback);
}

static inline CURLcode clibcurl_set_progress_callback(CURL *easy, curl_xferinfo_callback callback) {
    return curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, callback);
}

static inline CURLcode clibcurl_set_open_socket_callback(CURL *easy, curl_opensocket_callback callback) {
    return curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, callback);
}

static inline CURLcode clibcurl_set_close_socket_callback(CURL *easy, curl_closesocket_callback callback) {
    return curl_easy_setopt(easy, CURLOPT_CLOSESOCKETFUNCTION, callback);
}

static inline CURLcode clibcurl_get_long(CURL *easy, CURLINFO name, long *value) {
    return curl_easy_getinfo(easy, name, value);
}

/// Whether the last transfer has established its TCP connection.
static inline _Bool clibcurl_is_connected(CURL *easy) {
    curl_off_t time = 0;
    long count = 0;
    // libcurl 7.88 sets the time only after the TLS handshake, but counts the connection before it.
    return (curl_easy_getinfo(easy, CURLINFO_CONNECT_TIME_T, &time) == CURLE_OK && time > 0)
        || (curl_easy_getinfo(easy, CURLINFO_NUM_CONNECTS, &count) == CURLE_OK && count > 0);
}

/// Whether libcurl was built to trust both a bundle and a directory of certificate authorities.
static inline _Bool clibcurl_has_both_authorities(void) {
    const curl_version_info_data *version = curl_version_info(CURLVERSION_NOW);
    return version->age >= CURLVERSION_SEVENTH && version->cainfo != NULL && version->capath != NULL;
}

/// The socket of the established connection, or CURL_SOCKET_BAD.
static inline curl_socket_t clibcurl_active_socket(CURL *easy) {
    curl_socket_t socket = CURL_SOCKET_BAD;
    return curl_easy_getinfo(easy, CURLINFO_ACTIVESOCKET, &socket) == CURLE_OK ? socket : CURL_SOCKET_BAD;
}

/// The certificates of the last handshake, which belong to the handle; null if there are none.
static inline const struct curl_certinfo *clibcurl_certificates(CURL *easy) {
    struct curl_certinfo *certificates = NULL;
    return curl_easy_getinfo(easy, CURLINFO_CERTINFO, &certificates) == CURLE_OK ? certificates : NULL;
}

static inline CURLcode clibcurl_set_debug_callback(CURL *easy, curl_debug_callback callback) {
    return curl_easy_setopt(easy, CURLOPT_DEBUGFUNCTION, callback);
}

static inline CURLMcode clibcurl_multi_set_long(CURLM *multi, CURLMoption option, long value) {
    return curl_multi_setopt(multi, option, value);
}

/// The outcome of a CURLMSG_DONE message, which C keeps in a union.
static inline CURLcode clibcurl_message_result(const CURLMsg *message) {
    return message->data.result;
}
