/* Declarations shared by the file system's parts. */
#pragma once
#define _GNU_SOURCE
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

#define PAGE 4096

/* --- store.c: file contents, both as readers see them and as they would be after a crash. Call with `lock` held. */

/* A file that is open, or that has data which is not durable. */
struct file;

void lock(void);
void unlock(void);

/* Returns the file behind `fd`, which remains the caller's. Release it with file_close. `of_node`: the node has opened it, and
 * not the harness. */
struct file *file_open(int fd, bool of_node);
void file_close(struct file *file);
/* Returns the file with this inode if the store has it, else NULL. Does not need file_close. */
struct file *file_find(const struct stat *about);
/* A name of this file was removed. If it has no names left and is not open, free it. */
void file_unlinked(const struct stat *about);

off_t file_size(const struct file *file);
bool file_is_of_node(const struct file *file);
/* The number of blocks that data from `at` to `end` needs in addition to those that the file has. */
long file_missing_blocks(const struct file *file, off_t at, off_t end);
long file_blocks(const struct file *file);
/* Gives the file blocks from `at` to `end`. Its size stays the same. */
void file_allocate(struct file *file, off_t at, off_t end);
int file_descriptor(const struct file *file);
/* These return a number of bytes, or 0, or a negative errno. */
ssize_t file_read(struct file *file, char *into, size_t size, off_t at);
ssize_t file_write(struct file *file, const char *from, size_t size, off_t at);
int file_truncate(struct file *file, off_t size);
void file_extend(struct file *file, off_t size);
int file_sync(struct file *file);
/* No sync writes the pages that are unsynced now, unless they are modified again. */
void file_mark_clean(struct file *file);
/* How often that has happened. */
long file_losses(const struct file *file);

/* Sync all files. */
int store_sync(void);
/* Discard all data that is not durable. Each unsynced page survives with probability `keep`. Unsynced truncations
 * are undone, unless `truncations` is true or pages may survive. */
void store_crash(double keep, bool truncations, long *lost, long *kept);

/* --- names.c: the journal of directory changes. Names are paths in the folder below. Call with `lock` held. */

/* Removed files are kept in this folder until their removal is durable. */
#define REMOVED ".lost"

int names_open(int folder);
/* Records that a file or folder with this name was created. */
void name_created(const char *name);
/* Like unlink or rmdir, and like renameat2. */
int name_remove(const char *name);
int name_move(const char *from, const char *to, unsigned flags);
/* A folder was synced: all changes up to the last one in this folder are durable. */
void names_synced(ino_t folder);
/* Keeps a share of the changes that are not durable, the oldest, and undoes the others. Returns the number undone. */
long names_crash(double keep);
/* The number of links to a file in REMOVED, which must not show in its link count. */
long names_removed_links(ino_t inode);
void names_mark_durable(void);
void names_close(void);

/* --- faults.c: injected errors and delays. */

/* ALLOCATE: a write that needs new blocks, in addition to WRITE. */
enum operation { READ, WRITE, ALLOCATE, SYNC, OPERATIONS };

/* Waits for the injected delay, and returns 0 or the injected error as a negative errno. Call without the lock. `by_node`: the
 * operation counts as one of the node's own. */
int fault_apply(enum operation operation, bool by_node);
/* Like fault_apply for ALLOCATE, if there are any blocks. On a full disk, blocks that were freed can be allocated again. */
int blocks_allocate(long blocks, bool by_node);
/* A new name needs a block if those of its folder are full. On a full disk, half of all names do. */
int name_allocate(bool by_node);
void blocks_freed(long blocks);
/* The number of free blocks on a full disk, else -1. */
long blocks_left(void);
/* The number of the node's own operations that the current fault has delayed or made fail, or -1 without such an operation. */
long fault_hits(const char *operation);
/* Parses a number from 0 to `max`. Returns false if the text is not such a number. */
bool parse_number(const char *text, double max, double *result);
bool fault_set(const char *operation, const char *error, const char *share, const char *delay);

/* --- syncs.c: syncs that take time, and that a kill interrupts. */

/* Waits for as long as a sync takes. Returns true if the calling thread is killed first; the sync must then have no effect. Call
 * without the lock. */
bool sync_is_interrupted(pid_t caller);
/* From now on, each of the node's syncs takes a random time of up to `ms` milliseconds. Returns the number of syncs that were
 * interrupted since the previous call. */
long syncs_slow_down(double ms);

/* --- command.c: requests on stdin. */

/* Executes one request line and prints its response. */
void command_run(char *line);
