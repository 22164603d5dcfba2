/* Declarations that are shared by the source files of labfs. */
#pragma once
#define _GNU_SOURCE
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

#define PAGE 4096
/*
 * How long the kernel may cache names and attributes. Without that, every component of a path and every read would cost a
 * request to this process. The kernel sees every change except a crash, which therefore waits for the cache to expire.
 */
#define CACHE_MS 50

/*
 * --- store.c tracks file contents, both as readers see them and as they would be after a crash. Callers must hold
 * `lock`.
 */

/* The state of a file that is open or has data that is not yet durable. */
struct file;

void lock(void);
void unlock(void);

/*
 * Returns the file that `fd` refers to, which must later be released with file_close. The caller keeps ownership of
 * `fd`. `of_node` is true if the node opened the file, and false if the harness did.
 */
struct file *file_open(int fd, bool of_node);
void file_close(struct file *file);
/*
 * Returns the tracked state of the file with this inode, or NULL if the file is not being tracked. The caller does not
 * need to call file_close.
 */
struct file *file_find(const struct stat *about);
/*
 * Records that a link to this file was removed. The file's in-memory state is freed if the file has no links left and
 * is not open.
 */
void file_unlinked(const struct stat *about);

/* Replaces the size, the blocks and the modification time of the backing file by those that readers see. */
void file_present(const struct file *file, struct stat *about);
void file_set_modified(struct file *file, struct timespec time);
bool file_is_of_node(const struct file *file);
/* Returns the number of additional blocks that the file needs in order to hold data from `at` to `end`. */
long file_missing_blocks(const struct file *file, off_t at, off_t end);
long file_blocks(const struct file *file);
/* Allocates blocks for the range from `at` to `end`, without changing the size of the file. */
void file_allocate(struct file *file, off_t at, off_t end);
/* The following functions return a byte count or 0 on success, and a negative errno on failure. */
ssize_t file_read(struct file *file, char *into, size_t size, off_t at);
ssize_t file_write(struct file *file, const char *from, size_t size, off_t at);
int file_truncate(struct file *file, off_t size);
void file_extend(struct file *file, off_t size);
int file_sync(struct file *file);
/* Marks the file's unsynced pages as clean, so that no later sync writes them unless they are modified again. */
void file_mark_clean(struct file *file);
/* Returns how many times file_mark_clean has caused the file to lose unsynced pages. */
long file_losses(const struct file *file);
/*
 * Decides whether the kernel keeps the pages of a file that has just been opened. It does if another handle is open, unless
 * there has been a crash since the previous call.
 */
bool file_keeps_cache(struct file *file);

/* Syncs all files. */
int store_sync(void);
/*
 * Simulates a crash by discarding data that is not durable. Each unsynced page survives with probability `keep`.
 * Unsynced truncations are undone, unless `truncations` is true or `keep` is greater than 0.
 */
void store_crash(double keep, bool truncations, long *lost, long *kept);

/*
 * --- names.c keeps the journal of directory changes. Names are paths relative to the backing directory. Callers must
 * hold `lock`.
 */

/* The directory in which removed files are kept until their removal is durable. */
#define REMOVED ".lost"

int names_open(int folder);
/* Records that a file or directory with this name was created. */
void name_created(const char *name);
/*
 * name_remove behaves like unlink or rmdir, and name_move behaves like renameat2. Both record the change in the
 * journal.
 */
int name_remove(const char *name);
int name_move(const char *from, const char *to, unsigned flags);
/*
 * Records that a directory was synced. The last change to that directory becomes durable, and so do all earlier changes
 * to any directory.
 */
void names_synced(ino_t folder);
/*
 * Simulates a crash for the directory changes that are not yet durable. `keep` is the fraction of them that survives,
 * starting with the oldest, and the rest are undone. Returns the number of changes that were undone.
 */
long names_crash(double keep);
/*
 * Returns the number of hidden links to a file, which labfs keeps in the directory REMOVED so that a crash can undo a
 * removal. They must not be included in the link count that programs see.
 */
long names_removed_links(ino_t inode);
void names_mark_durable(void);
void names_close(void);

/* --- faults.c injects errors and delays. */

/* The kinds of operation that can fail. A write that needs new blocks counts as both WRITE and ALLOCATE. */
enum operation { READ, WRITE, ALLOCATE, SYNC, OPERATIONS };

/*
 * Waits for the injected delay, and then returns the injected error as a negative errno, or 0 if there is none.
 * `by_node` is true if the operation should be counted as one of the node's own. The caller must not hold the lock.
 */
int fault_apply(enum operation operation, bool by_node);
/*
 * Applies the ALLOCATE fault, as fault_apply does, if `blocks` is positive. On a full disk, the call still succeeds if
 * enough blocks have been freed.
 */
int blocks_allocate(long blocks, bool by_node);
/*
 * Returns the injected error for creating a directory entry on a full disk, or 0. On a real disk, an entry needs a new
 * block only if its directory's blocks are full, so only half of the entries fail, at random.
 */
int name_allocate(bool by_node);
void blocks_freed(long blocks);
/* Returns the number of free blocks while a full disk is being simulated, and -1 otherwise. */
long blocks_left(void);
/*
 * Returns how many of the node's own operations the current fault has delayed or caused to fail. Returns -1 if
 * `operation` is not the name of an operation.
 */
long fault_hits(const char *operation);
/* Parses a number from 0 to `max`. Returns false if the text is not such a number. */
bool parse_number(const char *text, double max, double *result);
bool fault_set(const char *operation, const char *error, const char *share, const char *delay);

/* --- syncs.c makes syncs take time, so that a kill can interrupt them. */

/* Returns the time on the monotonic clock, in milliseconds. */
double now_ms(void);
/*
 * Waits for the simulated duration of a sync. Returns true if the calling thread is killed in the meantime, in which
 * case the sync must have no effect. The caller must not hold the lock.
 */
bool sync_is_interrupted(pid_t caller);
/*
 * Makes each of the node's future syncs take a random time of up to `ms` milliseconds. Returns the number of syncs that
 * were interrupted since the previous call.
 */
long syncs_slow_down(double ms);

/* --- inodes.c maps the kernel's handles to files in the backing directory. Callers must hold `lock`. */

struct inode;

/* Returns the handle of the backing directory itself. */
struct inode *inodes_open(int folder);
/* Returns the handle of a file that has been found or created in `parent`, and adds a reference to it. */
struct inode *inode_remember(struct inode *parent, const char *name, const struct stat *about, bool is_new);
/* Removes references from a handle, and frees it if none remain. */
void inode_forget(struct inode *inode, uint64_t count);
/* Writes the path of a name in `parent`, relative to the backing directory. Returns 0 or a negative errno. */
int inode_path(const struct inode *parent, const char *name, char path[PATH_MAX]);
/*
 * Returns a new O_PATH descriptor and the attributes of the backing file, or a negative errno. If a crash has undone the
 * file's name, that is -ESTALE, which makes the kernel look the path up again.
 */
int inode_open(const struct inode *inode, struct stat *about);
/* Returns true if a file is inside the node's directory. All other files belong to the harness. */
bool inode_is_of_node(const struct inode *inode);
/*
 * The first function must be called before a name is removed or overwritten, and the second after a file has been moved
 * to a name. `path` is the result of inode_path.
 */
void inode_loses_name(const struct inode *parent, const char *name, const char *path);
void inode_has_name(struct inode *parent, const char *name, const char *path);
/* Returns the handles of all regular files, followed by NULL. The caller must free the array. */
struct inode **inodes_of_files(void);

/* --- labfs.c serves the kernel's requests. */

/* Empties the kernel's page cache, so that the next reads reach this process. The caller must not hold the lock. */
void drop_cached_pages(void);

/* --- command.c executes the requests that arrive on stdin. */

/* Executes one request line and prints its response. */
void command_run(char *line);
