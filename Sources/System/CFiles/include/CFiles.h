/* File system calls that Swift's Glibc module leaves out. Each `int` is -1 on failure, with errno set.
   This header includes no other: Swift would take the module for the owner of libc's structures. */

typedef struct {
  unsigned user, group, mode;
  _Bool is_directory;
  long long size;
} tercet_file_status;

/* It follows no link. */
int tercet_get_status(const char *path, tercet_file_status *result);

typedef struct {
  unsigned long long inode, size;
  /* In seconds since 1970. The birth time is 0 if the file system does not record it. */
  double birth_time, change_time;
  /* A protected file is immutable or append-only. */
  _Bool is_directory, is_file, is_protected;
} tercet_entry_status;

/* It follows no link. */
int tercet_get_entry_status(int directory, const char *name, tercet_entry_status *result);

/* The next name of a `DIR` other than `.` and `..`. After null, `error` is 0 at the end, and otherwise errno. */
const char *tercet_next_name(void *stream, int *error);

/* Sets the access time, and with it the change time. It follows no link. */
int tercet_touch(int directory, const char *name);

/* The room for users other than root. */
int tercet_get_free_bytes(const char *path, unsigned long long *result);

/* Returns the length of the value. */
int tercet_get_attribute(const char *path, const char *name, void *value, int capacity);

int tercet_set_attribute(const char *path, const char *name, const char *value);

int tercet_set_binary_attribute(const char *path, const char *name, const void *value, int length);

int tercet_remove_attribute(const char *path, const char *name);

/* Returns the length of the names, each of which ends with a zero byte. */
int tercet_list_attributes(const char *path, void *names, int capacity);

/* Returns 1 if the files are only in memory, and 0 if not. */
int tercet_is_memory_filesystem(const char *path);

/* Returns 1 if other machines may see the same files, and 0 if not. */
int tercet_is_network_filesystem(const char *path);

/* Frees the blocks that hold only zeros, in every file of 64 KiB or more in a directory tree. It follows no link. */
int tercet_punch_holes(const char *path);
