// Serves three in-memory disks with a volatile write cache as the files 0, 1 and 2 of a FUSE mount.
// A loop device turns a cache flush into an fsync of such a file, so a real file system runs on top.
//
// Usage: cache-disk MOUNTPOINT MIB. It reads one command per line, and prints one line for each:
//
//   pid D P          Kills process P when disk D loses power.
//   arm MASK N       The disks in MASK lose power just before their Nth flush, or now if N is 0.
//   boot D PERCENT UNIT SEED
//                    Discards the writes that were not flushed before the cut, except PERCENT of the
//                    cached sectors of UNIT bytes. The disk must be unmounted.
//   fail D AT LEN    Rejects writes to this range.
//   noflush D 0|1    Ignores flushes.
//   off D            Prints 1 if the disk has lost power.
//   opens D          Prints the number of open descriptors.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { DISKS = 3, REQUEST_MAX = 1 << 20 };
typedef struct { long at, length; char *other; } Write; // `other` holds the bytes that the image does not.
typedef struct { long at, length; } Range;
typedef struct {
  char *image;
  Write *cache;
  long count, capacity, countAtCut;
  int isOff, ignoresFlushes, opens, process;
  Range unwritable;
} Disk;

static Disk disks[DISKS];
static long size, armedMask, countdown = -1;
static int fuse;

static int overlaps(Range r, long at, long length) { return r.length > 0 && at < r.at + r.length && r.at < at + length; }

static void clearCache(Disk *d) {
  while (d->count > 0) free(d->cache[--d->count].other);
}

// The processes die before the pending flush returns, so nothing that they acknowledged depends on it.
static void cut(void) {
  for (int i = 0; i < DISKS; i++) {
    Disk *d = &disks[i];
    if (!(armedMask >> i & 1) || d->isOff) continue;
    if (d->process > 0) syscall(SYS_pidfd_send_signal, d->process, SIGKILL, NULL, 0);
    d->isOff = 1;
    d->countAtCut = d->count;
  }
  countdown = -1;
}

static void boot(Disk *d, long percent, long unit, long seed) {
  static char swap[REQUEST_MAX];
  srandom(seed);
  for (long i = d->count - 1; i >= 0; i--) {
    Write *w = &d->cache[i];
    memcpy(swap, d->image + w->at, w->length);
    memcpy(d->image + w->at, w->other, w->length);
    memcpy(w->other, swap, w->length);
  }
  for (Write *w = d->cache; w < d->cache + d->countAtCut; w++) {
    for (long at = 0; at < w->length; at += unit) {
      if (random() % 100 >= percent) continue;
      memcpy(d->image + w->at + at, w->other + at, w->length - at < unit ? w->length - at : unit);
    }
  }
  clearCache(d);
  d->isOff = d->countAtCut = 0;
}

static void command(const char *line) {
  char name[16];
  long a = 0, b = 0, c = 0, e = 0;
  sscanf(line, "%15s %ld %ld %ld %ld", name, &a, &b, &c, &e);
  Disk *d = &disks[a % DISKS];
  if (!strcmp(name, "pid")) { if (d->process > 0) close(d->process); d->process = syscall(SYS_pidfd_open, b, 0); }
  if (!strcmp(name, "arm")) { armedMask = a; countdown = b; if (b == 0) cut(); }
  if (!strcmp(name, "boot")) boot(d, b, c, e);
  if (!strcmp(name, "fail")) d->unwritable = (Range){b, c};
  if (!strcmp(name, "noflush")) d->ignoresFlushes = b;
  if (!strcmp(name, "off")) printf("%d", d->isOff);
  if (!strcmp(name, "opens")) printf("%d", d->opens);
  puts("");
  fflush(stdout);
}

static void reply(const struct fuse_in_header *in, int error, const void *body, size_t length) {
  struct fuse_out_header out = {sizeof out + length, -error, in->unique};
  struct iovec parts[] = {{&out, sizeof out}, {(void *)body, length}};
  if (writev(fuse, parts, 2) < 0 && errno != ENOENT) perror("reply");
}
#define REPLY(type, ...) return reply(in, 0, &(struct type){__VA_ARGS__}, sizeof(struct type))

static struct fuse_attr attributes(long node) {
  return (struct fuse_attr){.ino = node, .size = size, .nlink = 1, .blksize = 4096, .mode = node == 1 ? S_IFDIR | 0700 : S_IFREG | 0600};
}

static void serve(const struct fuse_in_header *in) {
  const void *body = in + 1;
  const long index = in->nodeid < 2 ? 0 : in->nodeid - 2;
  Disk *d = &disks[index];
  switch (in->opcode) {
  case FUSE_INIT: REPLY(fuse_init_out, .major = 7, .minor = 31, .flags = FUSE_BIG_WRITES | FUSE_MAX_PAGES, .max_write = REQUEST_MAX, .max_pages = 256);
  case FUSE_LOOKUP: {
    const unsigned found = *(const char *)body - '0';
    if (found >= DISKS) return reply(in, ENOENT, NULL, 0);
    REPLY(fuse_entry_out, .nodeid = found + 2, .entry_valid = 3600, .attr_valid = 3600, .attr = attributes(found + 2));
  }
  case FUSE_GETATTR: case FUSE_SETATTR: REPLY(fuse_attr_out, .attr_valid = 3600, .attr = attributes(in->nodeid));
  case FUSE_STATFS: REPLY(fuse_statfs_out, .st = {.bsize = 4096, .namelen = 255});
  case FUSE_OPEN: d->opens++; REPLY(fuse_open_out, .open_flags = FOPEN_DIRECT_IO);
  case FUSE_RELEASE: d->opens--; return reply(in, 0, NULL, 0);
  case FUSE_READ: {
    const struct fuse_read_in *r = body;
    const long left = (long)r->offset < size ? size - r->offset : 0;
    return reply(in, 0, d->image + r->offset, r->size < left ? r->size : left);
  }
  case FUSE_WRITE: {
    const struct fuse_write_in *w = body;
    if ((long)(w->offset + w->size) > size) return reply(in, ENOSPC, NULL, 0);
    if (overlaps(d->unwritable, w->offset, w->size)) return reply(in, EIO, NULL, 0);
    if (d->count == d->capacity) d->cache = realloc(d->cache, (d->capacity += 4096) * sizeof(Write));
    d->cache[d->count++] = (Write){w->offset, w->size, memcpy(malloc(w->size), d->image + w->offset, w->size)};
    memcpy(d->image + w->offset, w + 1, w->size);
    REPLY(fuse_write_out, .size = w->size);
  }
  case FUSE_FSYNC:
    if (countdown > 0 && armedMask >> index & 1 && --countdown == 0) cut();
    if (!d->isOff && !d->ignoresFlushes) clearCache(d);
    return reply(in, 0, NULL, 0);
  case FUSE_FORGET: case FUSE_BATCH_FORGET: case FUSE_INTERRUPT: return;
  default: return reply(in, ENOSYS, NULL, 0);
  }
}

int main(int argc, char **argv) {
  static _Alignas(8) char request[REQUEST_MAX + 8192];
  char text[128];
  if (argc != 3) return 2;
  size = atol(argv[2]) << 20;
  for (int i = 0; i < DISKS; i++) disks[i].image = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  // It exits only at the end of its input, and closes the device first, so that no unmount waits for it.
  signal(SIGINT, SIG_IGN); signal(SIGTERM, SIG_IGN); signal(SIGHUP, SIG_IGN); signal(SIGPIPE, SIG_IGN);
  fuse = open("/dev/fuse", O_RDWR | O_NONBLOCK);
  snprintf(text, sizeof text, "fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other", fuse);
  if (mount("cache-disk", argv[1], "fuse", MS_NOSUID | MS_NODEV, text) < 0) return perror("mount"), 1;
  setvbuf(stdin, NULL, _IONBF, 0);
  for (struct pollfd waits[] = {{0, POLLIN, 0}, {fuse, POLLIN, 0}}; poll(waits, 2, -1) > 0;) {
    if (waits[0].revents) { if (!fgets(text, sizeof text, stdin)) break; command(text); }
    if (waits[1].revents & POLLERR) break;
    if (waits[1].revents && read(fuse, request, sizeof request) > 0) serve((void *)request);
  }
  close(fuse);
  umount2(argv[1], MNT_DETACH);
  return 0;
}
