#include "CFiles.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <linux/magic.h>
#include <linux/stat.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

int tercet_get_status(const char *path, tercet_file_status *result) {
  struct stat status;
  if (lstat(path, &status) < 0) return -1;
  *result = (tercet_file_status){status.st_uid, status.st_gid, status.st_mode & 07777, S_ISDIR(status.st_mode),
                                 status.st_size};
  return 0;
}

int tercet_get_entry_status(int directory, const char *name, tercet_entry_status *result) {
  struct statx status;
  if (syscall(SYS_statx, directory, name, AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS | STATX_BTIME, &status) < 0) return -1;
  *result = (tercet_entry_status){
      .inode = status.stx_ino,
      .size = status.stx_size,
      .birth_time = status.stx_mask & STATX_BTIME ? status.stx_btime.tv_sec + status.stx_btime.tv_nsec / 1e9 : 0,
      .change_time = status.stx_ctime.tv_sec + status.stx_ctime.tv_nsec / 1e9,
      .is_directory = S_ISDIR(status.stx_mode),
      .is_file = S_ISREG(status.stx_mode),
      .is_protected = (status.stx_attributes & (STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND)) != 0};
  return 0;
}

const char *tercet_next_name(void *stream, int *error) {
  errno = 0;
  for (struct dirent *entry; (entry = readdir(stream));)
    if (strcmp(entry->d_name, ".") && strcmp(entry->d_name, "..")) return entry->d_name;
  *error = errno;
  return NULL;
}

int tercet_touch(int directory, const char *name) {
  struct timespec times[] = {{.tv_nsec = UTIME_NOW}, {.tv_nsec = UTIME_OMIT}};
  return utimensat(directory, name, times, AT_SYMLINK_NOFOLLOW);
}

int tercet_get_free_bytes(const char *path, unsigned long long *result) {
  struct statvfs status;
  if (statvfs(path, &status) < 0) return -1;
  *result = (unsigned long long)status.f_bavail * status.f_frsize;
  return 0;
}

int tercet_get_attribute(const char *path, const char *name, void *value, int capacity) {
  return (int)lgetxattr(path, name, value, capacity);
}

int tercet_set_attribute(const char *path, const char *name, const char *value) {
  return lsetxattr(path, name, value, strlen(value), 0);
}

int tercet_set_binary_attribute(const char *path, const char *name, const void *value, int length) {
  return lsetxattr(path, name, value, length, 0);
}

int tercet_remove_attribute(const char *path, const char *name) { return lremovexattr(path, name); }

int tercet_list_attributes(const char *path, void *names, int capacity) { return (int)llistxattr(path, names, capacity); }

int tercet_is_memory_filesystem(const char *path) {
  struct statfs status;
  if (statfs(path, &status) < 0) return -1;
  unsigned type = (unsigned)status.f_type;
  return type == TMPFS_MAGIC || type == RAMFS_MAGIC || type == HUGETLBFS_MAGIC;
}

int tercet_is_network_filesystem(const char *path) {
  /* NFS, CIFS, SMB2, Ceph, FUSE (as for GlusterFS), GFS2, OCFS2, Lustre, 9P. */
  static const unsigned types[] = {0x6969,     0xff534d42, 0xfe534d42, 0x00c36400, 0x65735546,
                                   0x01161970, 0x7461636f, 0x0bd00bd0, 0x01021997};
  struct statfs status;
  if (statfs(path, &status) < 0) return -1;
  for (unsigned place = 0; place < sizeof types / sizeof *types; place++)
    if ((unsigned)status.f_type == types[place]) return 1;
  return 0;
}

/* Frees the blocks of an open file that hold only zeros, and keeps its times. */
static int punch_holes_in_file(int file, const struct stat *status) {
  enum { block = 4096 };
  static const char zeros[block];
  char buffer[8 * block];
  off_t position = 0, hole = -1;
  int has_punched = 0;
  for (;;) {
    ssize_t count = pread(file, buffer, sizeof buffer, position);
    if (count < 0) return -1;
    for (ssize_t offset = 0; offset < count || offset == 0; offset += block) {
      int is_zero = count - offset >= block && memcmp(buffer + offset, zeros, block) == 0;
      if (is_zero && hole < 0) hole = position + offset;
      if (is_zero || hole < 0) continue;
      int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
      if (syscall(SYS_fallocate, file, mode, hole, position + offset - hole) < 0) return errno == EOPNOTSUPP ? 0 : -1;
      has_punched = 1;
      hole = -1;
    }
    if (count == 0) break;
    position += count;
  }
  struct timespec times[] = {status->st_atim, status->st_mtim};
  return has_punched ? futimens(file, times) : 0;
}

static int punch_holes_at(int parent, const char *name) {
  struct stat status;
  if (fstatat(parent, name, &status, AT_SYMLINK_NOFOLLOW) < 0) return -1;
  int is_directory = S_ISDIR(status.st_mode), result = 0;
  if (!is_directory && (!S_ISREG(status.st_mode) || status.st_size < 65536)) return 0;
  int file = openat(parent, name, (is_directory ? O_RDONLY : O_RDWR) | O_NOFOLLOW | O_CLOEXEC);
  if (file < 0) return -1;
  DIR *entries = is_directory ? fdopendir(file) : NULL;
  if (!entries) result = is_directory ? -1 : punch_holes_in_file(file, &status);
  for (struct dirent *entry; entries && result == 0 && (entry = readdir(entries));)
    if (strcmp(entry->d_name, ".") && strcmp(entry->d_name, "..")) result = punch_holes_at(file, entry->d_name);
  int code = errno;
  if (entries) closedir(entries);
  else close(file);
  errno = code;
  return result;
}

int tercet_punch_holes(const char *path) { return punch_holes_at(AT_FDCWD, path); }
