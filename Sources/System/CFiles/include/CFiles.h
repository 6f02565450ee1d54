/* File system calls that Swift's Glibc module leaves out. Each `int` is -1 on failure, with errno set.
   This header includes no other: Swift would take the module for the owner of libc's structures. */

typedef struct {
  unsigned user, group, mode;
  _Bool is_directory;
  long long size;
} tercet_file_status;

/* It follows no link. */
int tercet_get_status(const char *path, tercet_file_status *result);

/* In seconds since 1970, or 0 if the file system does not record it. It follows no link. */
int tercet_get_birth_time(const char *path, double *result);

/* The room for users other than root. */
int tercet_get_free_bytes(const char *path, unsigned long long *result);

/* Returns the length of the value. */
int tercet_get_attribute(const char *path, const char *name, char *value, int capacity);

int tercet_set_attribute(const char *path, const char *name, const char *value);

/* Returns 1 if other machines may see the same files, and 0 if not. */
int tercet_is_network_filesystem(const char *path);

/* Frees the blocks that hold only zeros, in every file of 64 KiB or more in a directory tree. It follows no link. */
int tercet_punch_holes(const char *path);
