/* Wrappers for the variadic functions and GNU extensions that the lab runner needs and Swift cannot call. */
#include <curl/curl.h>
#include <linux/sched.h>
#include <sys/syscall.h>
#include <unistd.h>

typedef size_t (*tercet_curl_receiver)(char *, size_t, size_t, void *);
typedef int (*tercet_curl_progress)(void *, curl_off_t, curl_off_t, curl_off_t, curl_off_t);

static inline void tercet_curl_set_number(CURL *handle, CURLoption option, long value) {
  curl_easy_setopt(handle, option, value);
}

/* libcurl copies the text. */
static inline void tercet_curl_set_text(CURL *handle, CURLoption option, const char *value) {
  curl_easy_setopt(handle, option, value);
}

static inline void tercet_curl_set_pointer(CURL *handle, CURLoption option, void *value) {
  curl_easy_setopt(handle, option, value);
}

/* The transfer ends when `progress` returns nonzero. */
static inline void tercet_curl_set_callbacks(
  CURL *handle, tercet_curl_receiver receive, tercet_curl_progress progress, void *context) {
  curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, receive);
  curl_easy_setopt(handle, CURLOPT_WRITEDATA, context);
  curl_easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, progress);
  curl_easy_setopt(handle, CURLOPT_XFERINFODATA, context);
  curl_easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
}

static inline long tercet_curl_status(CURL *handle) {
  long status = 0;
  curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
  return status;
}

/* A header of the last response, or NULL. Needs libcurl 7.84. */
static inline const char *tercet_curl_header(CURL *handle, const char *name) {
  struct curl_header *header;
  return curl_easy_header(handle, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value : NULL;
}

/* Moves the calling thread, and the threads that it starts later, into a network namespace. */
static inline int tercet_enter_network(int descriptor) { return syscall(SYS_setns, descriptor, CLONE_NEWNET); }

/* Has the child close this descriptor and all above it. Needs glibc 2.34. */
extern int tercet_spawn_close_from(void *actions, int descriptor) __asm__("posix_spawn_file_actions_addclosefrom_np");
