/* Mount and namespace system calls that Swift's Glibc module leaves out. Each returns -1 and sets errno on failure. */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/mount.h>
#include <linux/netlink.h>
#include <linux/sched.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Returns a descriptor of a bind mount of the path that is not attached anywhere yet. Needs Linux 5.2. */
static inline int tercet_clone_mount(const char *path) {
  return syscall(SYS_open_tree, AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
}

/* Moves the calling thread alone into a mount namespace. */
static inline int tercet_enter_mount_namespace(int descriptor) {
  return syscall(SYS_unshare, CLONE_FS) < 0 ? -1 : syscall(SYS_setns, descriptor, CLONE_NEWNS);
}

/* Returns a descriptor of the calling thread's network namespace. */
static inline int tercet_open_network_namespace(void) {
  return open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
}

/* Passes `result` and errno on. A thread that stayed in the other namespace would cut off whatever runs on it next. */
static inline int tercet_return_to_network_namespace(int home, int result) {
  int code = errno;
  if (syscall(SYS_setns, home, CLONE_NEWNET) < 0) abort();
  errno = code;
  return result;
}

/* Returns a descriptor of a new network namespace. `home` is the calling thread's. */
static inline int tercet_new_network_namespace(int home) {
  /* Fails where the way back would. */
  if (syscall(SYS_setns, home, CLONE_NEWNET) < 0 || syscall(SYS_unshare, CLONE_NEWNET) < 0) return -1;
  return tercet_return_to_network_namespace(home, tercet_open_network_namespace());
}

/* Returns a non-blocking TCP or UDP socket of another network namespace. `home` is the calling thread's. */
static inline int tercet_socket_in(int other, int home, int is_stream) {
  if (syscall(SYS_setns, other, CLONE_NEWNET) < 0) return -1;
  int type = (is_stream ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK | SOCK_CLOEXEC;
  return tercet_return_to_network_namespace(home, socket(AF_INET, type, 0));
}

/* Returns a non-blocking sock_diag socket of another network namespace, which has joined the multicast groups in the
   mask. `home` is the calling thread's. */
static inline int tercet_socket_diagnostics_in(int other, int home, unsigned groups) {
  /* Fails where the way back would. */
  if (syscall(SYS_setns, home, CLONE_NEWNET) < 0 || syscall(SYS_setns, other, CLONE_NEWNET) < 0) return -1;
  int type = SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
  int descriptor = tercet_return_to_network_namespace(home, socket(AF_NETLINK, type, NETLINK_SOCK_DIAG));
  struct sockaddr_nl address = {.nl_family = AF_NETLINK, .nl_groups = groups};
  if (descriptor < 0 || bind(descriptor, (struct sockaddr *)&address, sizeof address) == 0) return descriptor;
  int code = errno;
  close(descriptor);
  errno = code;
  return -1;
}

static inline int tercet_accept(int listener) { return syscall(SYS_accept4, listener, NULL, NULL, SOCK_CLOEXEC); }

static inline int tercet_detach_mount(const char *target) {
  return syscall(SYS_umount2, target, 2 /* MNT_DETACH; its header conflicts with linux/mount.h */);
}

/* Aborts a FUSE mount's connection, which fails all its requests in every namespace, and detaches the mount. It does not
   wait for the file system. */
static inline int tercet_abort_mount(const char *target) {
  return syscall(SYS_umount2, target, 1 | 2 | 8 /* MNT_FORCE | MNT_DETACH | UMOUNT_NOFOLLOW */);
}

/* Returns 1 and the used bytes if the path is on a FUSE file system, and 0 if it is not. It waits for the file system. */
static inline int tercet_fuse_usage(const char *path, long long *used_bytes) {
  struct statfs status;
  if (statfs(path, &status) < 0) return -1;
  *used_bytes = (long long)(status.f_blocks - status.f_bfree) * status.f_bsize;
  return status.f_type == 0x65735546 /* FUSE_SUPER_MAGIC, which older headers lack */;
}

/* Attaches a cloned mount with private propagation, as Docker does. */
static inline int tercet_attach_mount(int descriptor, const char *target) {
  int flags = MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_SYMLINKS;
  if (syscall(SYS_move_mount, descriptor, "", AT_FDCWD, target, flags) < 0) return -1;
  return syscall(SYS_mount, NULL, target, NULL, (unsigned long)MS_PRIVATE, NULL);
}

static inline int tercet_make_mount_read_only(const char *target) {
  return syscall(SYS_mount, NULL, target, NULL, (unsigned long)(MS_REMOUNT | MS_BIND | MS_RDONLY), NULL);
}

/* Returns 1 if the path is on a tmpfs or ramfs, and 0 if it is not. */
static inline int tercet_is_in_memory(const char *path) {
  struct statfs status;
  if (statfs(path, &status) < 0) return -1;
  return status.f_type == TMPFS_MAGIC || status.f_type == RAMFS_MAGIC;
}
