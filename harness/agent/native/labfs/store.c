/*
 * Stores file contents. The backing file holds the durable data, and pages that have been written since the last sync
 * are kept in memory.
 *
 *     backing file │ old │ old │ old │            durable size
 *     pages              │ new │     │ new │            size
 *     readers see  │ old │ new │ old │ new │
 *
 * A sync writes the pages to the backing file, and a crash discards them. Likewise, a truncation is applied to the
 * backing file only by a sync, or by a crash that preserves the truncation.
 */
#include "labfs.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/*
 * As in a real kernel, data is eventually written back even without a sync. Here that happens when 256 MiB are pending.
 */
#define MAX_PAGES 65536
#define BUCKETS 4096
#define MIN_SLOTS 16
/* The maximum number of holes that are tracked per file. Any additional holes are counted as allocated blocks. */
#define MAX_HOLES 16

struct page {
    off_t number;
    /*
     * True if a failed sync marked the page as clean. The page can still be read, but no sync writes it unless it is
     * modified again.
     */
    bool unwritten;
    char data[PAGE];
    struct page *next;
};

/* A range of a file that has no blocks allocated. Both ends are multiples of PAGE. */
struct hole {
    off_t from, to;
};

struct file {
    ino_t inode;
    int fd;
    int users;
    /* `size` is the file size that readers see, and `durable` is the size that the file would have after a crash. */
    off_t size, durable;
    /*
     * Readers see the contents of the backing file up to this offset. It is less than `durable` after an unsynced
     * truncation.
     */
    off_t visible;
    /* Blocks are allocated for the file up to this offset, except in its holes. */
    off_t allocated;
    struct hole hole[MAX_HOLES];
    int holes;
    bool of_node;
    /* True if there has been a crash since the file was last opened. */
    bool has_crashed;
    /* The modification time that readers see. That of the backing file changes at a sync, and not at a write. */
    struct timespec modified;
    /* The number of failed syncs that left some of the file's pages unwritten. */
    long losses;
    long pages, slots; /* number of pages in the hash table, and its size */
    struct page **slot;
    struct file *next;
};

static struct file *files[BUCKETS];
static long total_pages, total_files;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

void lock(void) { pthread_mutex_lock(&mutex); }
void unlock(void) { pthread_mutex_unlock(&mutex); }

static off_t round_up(off_t size) { return (size + PAGE - 1) / PAGE * PAGE; }

static void *allocate(size_t count, size_t size) {
    void *memory = calloc(count, size);
    if (!memory) abort();
    return memory;
}

struct file *file_find(const struct stat *about) {
    struct file *file = files[about->st_ino % BUCKETS];
    while (file && file->inode != about->st_ino) file = file->next;
    return file;
}

struct file *file_open(int fd, bool of_node) {
    struct stat about;
    if (fstat(fd, &about) < 0) return NULL;
    struct file *file = file_find(&about);
    if (!file) {
        /* Reopen the file for reading and writing, whatever mode `fd` has. */
        char path[64];
        snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
        int own = open(path, O_RDWR | O_CLOEXEC);
        if (own < 0) own = open(path, O_RDONLY | O_CLOEXEC);
        if (own < 0) return NULL;
        /* A write to part of a page reads the rest, which should not cost an update of the access time. */
        fcntl(own, F_SETFL, O_NOATIME);
        file = allocate(1, sizeof *file);
        *file = (struct file){.inode = about.st_ino, .fd = own, .size = about.st_size, .durable = about.st_size};
        file->visible = about.st_size;
        file->allocated = round_up(about.st_size);
        file->of_node = of_node;
        file->modified = about.st_mtim;
        total_files++;
        file->slot = allocate(file->slots = MIN_SLOTS, sizeof *file->slot);
        file->next = files[file->inode % BUCKETS];
        files[file->inode % BUCKETS] = file;
    }
    file->users++;
    return file;
}

enum { DIRTY = 1, UNWRITTEN = 2 };

/* Discards the file's in-memory pages of the given kinds that begin at or after the offset `from`. */
static void discard_pages(struct file *file, int kinds, off_t from) {
    for (long i = 0; i < file->slots; i++)
        for (struct page **at = &file->slot[i], *page; (page = *at);)
            if (page->number * PAGE >= from && kinds & (page->unwritten ? UNWRITTEN : DIRTY)) {
                *at = page->next;
                free(page);
                file->pages--;
                total_pages--;
            } else at = &page->next;
    /* Every sync scans the table, so it must not stay large after a program has filled a new log with zeros. */
    if (file->pages == 0) file->slots = MIN_SLOTS;
}

/*
 * Frees the in-memory state of a file that is no longer needed. The file must be closed. It must also either have been
 * deleted, or be fully durable and have neither holes nor reserved blocks. Each file needs a descriptor, so if half of
 * those are in use, the file is written back and freed anyway.
 */
static void free_if_unused(struct file *file) {
    struct stat about;
    if (file->users > 0 || fstat(file->fd, &about) < 0) return;
    bool is_durable = file->pages == 0 && file->size == file->durable && file->visible == file->durable;
    bool is_needed = about.st_nlink > 0 && (!is_durable || file->holes > 0 || file->allocated > round_up(file->size));
    if (is_needed && (total_files < sysconf(_SC_OPEN_MAX) / 2 || file_sync(file) < 0)) return;
    if (is_needed || memcmp(&about.st_mtim, &file->modified, sizeof file->modified))
        futimens(file->fd, (struct timespec[]){{.tv_nsec = UTIME_OMIT}, file->modified});
    total_files--;
    discard_pages(file, DIRTY | UNWRITTEN, 0);
    struct file **at = &files[file->inode % BUCKETS];
    while (*at != file) at = &(*at)->next;
    *at = file->next;
    close(file->fd);
    free(file->slot);
    free(file);
}

void file_close(struct file *file) {
    /*
     * On the last close, simulate the page cache dropping the pages that a failed sync marked as clean, so that the
     * next reader sees what is really on the disk.
     */
    if (--file->users == 0 && file->losses > 0) discard_pages(file, UNWRITTEN, 0);
    free_if_unused(file);
}

bool file_keeps_cache(struct file *file) {
    bool keeps = file->users > 1 && !file->has_crashed;
    file->has_crashed = false;
    return keeps;
}

void file_unlinked(const struct stat *about) {
    struct file *file = file_find(about);
    if (file) free_if_unused(file);
}

void file_present(const struct file *file, struct stat *about) {
    about->st_size = file->size;
    about->st_blocks = file_blocks(file) * (PAGE / 512);
    about->st_mtim = file->modified;
}

void file_set_modified(struct file *file, struct timespec time) { file->modified = time; }
static void touch(struct file *file) { clock_gettime(CLOCK_REALTIME_COARSE, &file->modified); }
long file_losses(const struct file *file) { return file->losses; }
bool file_is_of_node(const struct file *file) { return file->of_node; }

static off_t round_down(off_t at) { return at / PAGE * PAGE; }

/* Returns the number of blocks that two ranges have in common. */
static long overlap(struct hole a, struct hole b) {
    off_t from = a.from > b.from ? a.from : b.from, to = a.to < b.to ? a.to : b.to;
    return to > from ? (to - from) / PAGE : 0;
}

long file_missing_blocks(const struct file *file, off_t at, off_t end) {
    struct hole range = {round_down(at), round_up(end)};
    long blocks = overlap(range, (struct hole){file->allocated, range.to});
    for (int i = 0; i < file->holes; i++) blocks += overlap(range, file->hole[i]);
    return blocks;
}

long file_blocks(const struct file *file) { return file->allocated / PAGE - file_missing_blocks(file, 0, file->allocated); }

static void add_hole(struct file *file, off_t from, off_t to) {
    if (from < to && file->holes < MAX_HOLES) file->hole[file->holes++] = (struct hole){from, to};
}

static void remove_holes(struct file *file, struct hole range) {
    for (int i = file->holes - 1; i >= 0; i--) {
        struct hole hole = file->hole[i];
        if (overlap(hole, range) == 0) continue;
        file->hole[i] = file->hole[--file->holes];
        add_hole(file, range.to, hole.to);
        add_hole(file, hole.from, range.from);
    }
}

void file_allocate(struct file *file, off_t at, off_t end) {
    add_hole(file, file->allocated, round_down(at));
    remove_holes(file, (struct hole){round_down(at), round_up(end)});
    if (end > file->allocated) file->allocated = round_up(end);
}

static struct page **page_slot(struct file *file, off_t number) {
    struct page **at = &file->slot[number % file->slots];
    while (*at && (*at)->number != number) at = &(*at)->next;
    return at;
}

static void grow_table(struct file *file) {
    if (file->pages < 2 * file->slots) return;
    long slots = file->slots;
    struct page **old = file->slot;
    file->slot = allocate(file->slots = 4 * slots, sizeof *file->slot);
    for (long i = 0; i < slots; i++)
        for (struct page *page; (page = old[i]);) {
            old[i] = page->next;
            struct page **head = &file->slot[page->number % file->slots];
            page->next = *head;
            *head = page;
        }
    free(old);
}

/* Reads `size` bytes from the backing file, or fewer if it reaches the end of the file. */
static int read_below(int fd, char *into, size_t size, off_t at) {
    for (size_t done = 0; done < size;) {
        ssize_t got = pread(fd, into + done, size - done, at + done);
        if (got < 0) return -errno;
        if (got == 0) break;
        done += got;
    }
    return 0;
}

static int write_below(int fd, const char *from, size_t size, off_t at) {
    for (size_t done = 0; done < size;) {
        ssize_t put = pwrite(fd, from + done, size - done, at + done);
        if (put < 0) return -errno;
        done += put;
    }
    return 0;
}

static size_t min(size_t a, size_t b) { return a < b ? a : b; }

ssize_t file_read(struct file *file, char *into, size_t size, off_t at) {
    if (at >= file->size) return 0;
    size = min(size, file->size - at);
    memset(into, 0, size);
    if (at < file->visible) {
        int error = read_below(file->fd, into, min(size, file->visible - at), at);
        if (error) return error;
    }
    for (size_t done = 0; file->pages && done < size;) {
        off_t number = (at + done) / PAGE, offset = (at + done) % PAGE;
        size_t part = min(PAGE - offset, size - done);
        struct page *page = *page_slot(file, number);
        if (page) memcpy(into + done, page->data + offset, part);
        done += part;
    }
    return size;
}

ssize_t file_write(struct file *file, const char *from, size_t size, off_t at) {
    for (size_t done = 0; done < size;) {
        off_t number = (at + done) / PAGE, offset = (at + done) % PAGE;
        size_t part = min(PAGE - offset, size - done);
        struct page **slot = page_slot(file, number), *page = *slot;
        if (!page) {
            page = allocate(1, sizeof *page);
            page->number = number;
            if (part < PAGE && number * PAGE < file->visible) {
                int error = read_below(file->fd, page->data, min(PAGE, file->visible - number * PAGE), number * PAGE);
                if (error) return free(page), error;
            }
            grow_table(file);
            slot = page_slot(file, number);
            *slot = page;
            file->pages++;
            total_pages++;
        }
        memcpy(page->data + offset, from + done, part);
        page->unwritten = false;
        done += part;
    }
    if (at + (off_t)size > file->size) file->size = at + size;
    file_allocate(file, at, at + size);
    touch(file);
    if (total_pages > MAX_PAGES) {
        int error = file_sync(file);
        if (error) return error;
    }
    return size;
}

static int write_page(struct file *file, const struct page *page) {
    off_t at = page->number * PAGE;
    if (at >= file->size) return 0;
    off_t size = min(PAGE, file->size - at);
    int error = write_below(file->fd, page->data, size, at);
    if (!error && at + size > file->durable) file->durable = at + size;
    return error;
}

static int commit_truncation(struct file *file) {
    if (file->visible < file->durable && ftruncate(file->fd, file->visible) < 0) return -errno;
    file->durable = file->visible;
    return 0;
}

int file_sync(struct file *file) {
    int error = commit_truncation(file);
    if (error) return error;
    for (long i = 0; i < file->slots; i++)
        for (struct page *page = file->slot[i]; page; page = page->next) {
            error = page->unwritten ? 0 : write_page(file, page);
            if (error) return error;
        }
    discard_pages(file, DIRTY, 0);
    if (file->durable != file->size && ftruncate(file->fd, file->size) < 0) return -errno;
    file->visible = file->durable = file->size;
    return 0;
}

void file_mark_clean(struct file *file) {
    if (file->pages > 0) file->losses++;
    for (long i = 0; i < file->slots; i++)
        for (struct page *page = file->slot[i]; page; page = page->next) page->unwritten = true;
}

void file_extend(struct file *file, off_t size) {
    if (size > file->size) file->size = size;
}

int file_truncate(struct file *file, off_t size) {
    touch(file);
    if (size >= file->size) {
        file_allocate(file, round_up(size), round_up(size));
        return file_extend(file, size), 0;
    }
    discard_pages(file, DIRTY | UNWRITTEN, size);
    struct page *last = *page_slot(file, size / PAGE);
    if (last) memset(last->data + size % PAGE, 0, PAGE - size % PAGE);
    file->size = size;
    if (file->visible > size) file->visible = size;
    if (file->allocated > round_up(size)) {
        long before = file_blocks(file);
        remove_holes(file, (struct hole){round_up(size), file->allocated});
        file->allocated = round_up(size);
        blocks_freed(before - file_blocks(file));
    }
    return 0;
}

static void crash(struct file *file, double keep, bool truncations, long *lost, long *kept) {
    if (truncations || keep > 0) commit_truncation(file);
    for (long i = 0; i < file->slots; i++)
        for (struct page *page = file->slot[i]; page; page = page->next) {
            bool survives = keep > 0 && !page->unwritten && drand48() < keep && write_page(file, page) == 0;
            ++*(survives ? kept : lost);
        }
    discard_pages(file, DIRTY | UNWRITTEN, 0);
    /* When a truncation is undone, the file gets its blocks back. */
    if (file->visible < file->durable) file_allocate(file, file->visible, file->durable);
    /* The blocks of lost appends are not reserved. */
    if (file->size > file->durable && file->allocated == round_up(file->size)) {
        remove_holes(file, (struct hole){round_up(file->durable), file->allocated});
        file->allocated = round_up(file->durable);
    }
    file->size = file->visible = file->durable;
}

void store_crash(double keep, bool truncations, long *lost, long *kept) {
    *lost = *kept = 0;
    for (long i = 0; i < BUCKETS; i++)
        for (struct file *file = files[i], *next; file; file = next) {
            next = file->next;
            crash(file, keep, truncations, lost, kept);
            file->has_crashed = true;
            free_if_unused(file);
        }
}

int store_sync(void) {
    int first = 0;
    for (long i = 0; i < BUCKETS; i++)
        for (struct file *file = files[i], *next; file; file = next) {
            next = file->next;
            int error = file_sync(file);
            if (!first) first = error;
            free_if_unused(file);
        }
    return first;
}
