/*
 * A FUSE file system that stores its files in a backing directory, and that can lose unsynced data, return errors, run
 * out of space or respond slowly. See README.md.
 *
 *     labfs FOLDER MOUNTPOINT
 *
 * It uses the low-level interface of libfuse. The high-level one identifies files by their paths, so it cannot serve an
 * open file that has been removed, and it presents hard links as different files.
 */
#define FUSE_USE_VERSION 312
#include "labfs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse_lowlevel.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The backing directory. It is kept open, so moving it or mounting over it has no effect on the file system. */
static int below = -1;
static struct inode *root;

struct handle {
    struct file *file;
    /*
     * How many of the file's failed syncs this handle need not report, because they happened before it was opened or
     * because it has already reported them.
     */
    long losses;
};

/* An open directory, and the entries that it had when the listing began. */
struct listing {
    int fd;
    struct dirent **entries;
    int count;
};

static int status(int result) { return result < 0 ? -errno : 0; }
static struct inode *inode_of(fuse_ino_t id) { return id == FUSE_ROOT_ID ? root : (struct inode *)(uintptr_t)id; }
static struct handle *handle_of(struct fuse_file_info *info) { return (struct handle *)(uintptr_t)info->fh; }
static struct file *file_of(struct fuse_file_info *info) { return handle_of(info)->file; }
static struct listing *listing_of(struct fuse_file_info *info) { return (struct listing *)(uintptr_t)info->fh; }
/* Returns true if the entries of a directory belong to the node. Those of the top directory belong to the harness. */
static bool is_of_node(fuse_ino_t folder) { return folder != FUSE_ROOT_ID; }
/* Responds with 0 or a negative errno. */
static void reply(fuse_req_t request, int error) { fuse_reply_err(request, -error); }

/* Returns a path for the file behind a descriptor. The caller must hold the lock while it uses the result. */
static const char *path_of(int fd) {
    static char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return path;
}

/* Waits for the simulated duration of a sync, and returns the injected error, or -EINTR if the caller was killed. */
static int delay_sync(fuse_req_t request, bool of_node) {
    return of_node && sync_is_interrupted(fuse_req_ctx(request)->pid) ? -EINTR : fault_apply(SYNC, of_node);
}

/* Turns the attributes of a backing file into those that programs see. The caller must hold the lock. */
static void present(struct stat *about) {
    struct file *file = S_ISREG(about->st_mode) ? file_find(about) : NULL;
    if (file) file_present(file, about);
    long removed = names_removed_links(about->st_ino);
    about->st_nlink = S_ISDIR(about->st_mode) && removed ? 0 : about->st_nlink - removed;
}

/* Looks a name up, and gives the kernel a reference to its file. The caller must hold the lock. */
static int look_up(fuse_ino_t parent, const char *name, bool is_new, struct fuse_entry_param *entry) {
    char path[PATH_MAX];
    *entry = (struct fuse_entry_param){.attr_timeout = CACHE_MS / 1e3, .entry_timeout = CACHE_MS / 1e3};
    int error = inode_path(inode_of(parent), name, path);
    if (!error) error = status(fstatat(below, path, &entry->attr, AT_SYMLINK_NOFOLLOW));
    if (error) return error;
    entry->ino = (uintptr_t)inode_remember(inode_of(parent), name, &entry->attr, is_new);
    present(&entry->attr);
    return 0;
}

static void reply_entry(fuse_req_t request, int error, const struct fuse_entry_param *entry) {
    if (error) reply(request, error);
    else fuse_reply_entry(request, entry);
}

static void fs_lookup(fuse_req_t request, fuse_ino_t parent, const char *name) {
    struct fuse_entry_param entry;
    lock();
    int error = look_up(parent, name, false, &entry);
    unlock();
    /* Unlike an error, an entry without a file lets the kernel cache that the name is missing. */
    reply_entry(request, error == -ENOENT ? 0 : error, &entry);
}

static void fs_forget(fuse_req_t request, fuse_ino_t id, uint64_t count) {
    lock();
    inode_forget(inode_of(id), count);
    unlock();
    fuse_reply_none(request);
}

static void fs_getattr(fuse_req_t request, fuse_ino_t id, struct fuse_file_info *info) {
    (void)info;
    struct stat about;
    lock();
    int fd = inode_open(inode_of(id), &about);
    if (fd >= 0) present(&about);
    unlock();
    if (fd < 0) return reply(request, fd);
    fuse_reply_attr(request, &about, CACHE_MS / 1e3);
    close(fd);
}

static struct timespec time_to_set(struct timespec given, bool is_set, bool is_now) {
    return is_set && !is_now ? given : (struct timespec){.tv_nsec = is_now ? UTIME_NOW : UTIME_OMIT};
}

/* Sets the attributes that `which` names. The caller must hold the lock. */
static int set_attributes(int fd, const struct stat *to, int which, bool of_node) {
    if (which & FUSE_SET_ATTR_MODE && chmod(path_of(fd), to->st_mode) < 0) return -errno;
    uid_t uid = which & FUSE_SET_ATTR_UID ? to->st_uid : (uid_t)-1;
    gid_t gid = which & FUSE_SET_ATTR_GID ? to->st_gid : (gid_t)-1;
    if (which & (FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID) && fchownat(fd, "", uid, gid, AT_EMPTY_PATH) < 0) return -errno;
    if (which & FUSE_SET_ATTR_SIZE) {
        struct file *file = file_open(fd, of_node);
        if (!file) return -errno;
        int error = file_truncate(file, to->st_size);
        file_close(file);
        if (error) return error;
    }
    struct timespec times[] = {time_to_set(to->st_atim, which & FUSE_SET_ATTR_ATIME, which & FUSE_SET_ATTR_ATIME_NOW),
                               time_to_set(to->st_mtim, which & FUSE_SET_ATTR_MTIME, which & FUSE_SET_ATTR_MTIME_NOW)};
    struct stat about;
    if (utimensat(AT_FDCWD, path_of(fd), times, 0) < 0 || fstat(fd, &about) < 0) return -errno;
    if (which & FUSE_SET_ATTR_MTIME && file_find(&about)) file_set_modified(file_find(&about), about.st_mtim);
    return 0;
}

static void fs_setattr(fuse_req_t request, fuse_ino_t id, struct stat *to, int which, struct fuse_file_info *info) {
    struct stat about;
    lock();
    bool of_node = inode_is_of_node(inode_of(id));
    int fd = inode_open(inode_of(id), &about);
    unlock();
    if (fd < 0) return reply(request, fd);
    int error = which & FUSE_SET_ATTR_SIZE ? fault_apply(WRITE, of_node) : 0;
    lock();
    if (!error) error = set_attributes(fd, to, which, of_node);
    unlock();
    close(fd);
    if (error) reply(request, error);
    else fs_getattr(request, id, info);
}

static void fs_readlink(fuse_req_t request, fuse_ino_t id) {
    struct stat about;
    char target[PATH_MAX + 1] = "";
    lock();
    int fd = inode_open(inode_of(id), &about);
    unlock();
    if (fd < 0) return reply(request, fd);
    if (readlinkat(fd, "", target, PATH_MAX) < 0) reply(request, -errno);
    else fuse_reply_readlink(request, target);
    close(fd);
}

/* Returns true if new files inherit the group of this directory. The caller must hold the lock. */
static bool is_setgid(fuse_ino_t folder) {
    char path[PATH_MAX];
    struct stat about;
    return inode_path(inode_of(folder), ".", path) == 0 && fstatat(below, path, &about, 0) == 0 && about.st_mode & S_ISGID;
}

/*
 * Creates a file of the type in `mode`, and gives it to the user who made the request. The chown is skipped if that user
 * already owns the file, because chown could fail in a user namespace that has no other user. `target` is the content of
 * a symbolic link.
 */
static int create(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode, dev_t device, const char *target,
                  struct fuse_entry_param *entry) {
    const struct fuse_ctx *caller = fuse_req_ctx(request);
    char path[PATH_MAX];
    int error = S_ISLNK(mode) ? 0 : fault_apply(WRITE, is_of_node(parent));
    if (!error) error = S_ISDIR(mode) ? blocks_allocate(1, is_of_node(parent)) : name_allocate(is_of_node(parent));
    lock();
    if (!error) error = inode_path(inode_of(parent), name, path);
    if (!error)
        error = status(target          ? symlinkat(target, below, path)
                       : S_ISDIR(mode) ? mkdirat(below, path, mode & ~S_IFMT)
                                       : mknodat(below, path, mode, device));
    if (!error) name_created(path);
    if (!error && (caller->uid != geteuid() || caller->gid != getegid()))
        error = status(fchownat(below, path, caller->uid, is_setgid(parent) ? (gid_t)-1 : caller->gid, AT_SYMLINK_NOFOLLOW));
    if (!error) error = look_up(parent, name, true, entry);
    unlock();
    return error;
}

/* Data that is written to a socket or a named pipe does not pass through the file system. */
static void fs_mknod(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode, dev_t device) {
    struct fuse_entry_param entry;
    reply_entry(request, create(request, parent, name, mode, device, NULL, &entry), &entry);
}

static void fs_mkdir(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode) {
    fs_mknod(request, parent, name, S_IFDIR | mode, 0);
}

static void fs_symlink(fuse_req_t request, const char *target, fuse_ino_t parent, const char *name) {
    struct fuse_entry_param entry;
    reply_entry(request, create(request, parent, name, S_IFLNK, 0, target, &entry), &entry);
}

/*
 * Returns the number of blocks that removing this name would free, which is 0 if the file has another link. The caller
 * must hold the lock.
 */
static long blocks_under(const char *path) {
    struct stat about;
    if (fstatat(below, path, &about, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(about.st_mode)) return 0;
    struct file *file = file_find(&about);
    if (about.st_nlink - names_removed_links(about.st_ino) > 1) return 0;
    return file ? file_blocks(file) : (about.st_size + PAGE - 1) / PAGE;
}

static void fs_unlink(fuse_req_t request, fuse_ino_t parent, const char *name) {
    char path[PATH_MAX];
    lock();
    int error = inode_path(inode_of(parent), name, path);
    if (!error) {
        long blocks = blocks_under(path);
        inode_loses_name(inode_of(parent), name, path);
        if (!(error = name_remove(path))) blocks_freed(blocks);
    }
    unlock();
    reply(request, error);
}

static bool exists(fuse_ino_t parent, const char *name) {
    char path[PATH_MAX];
    struct stat about;
    lock();
    bool found = inode_path(inode_of(parent), name, path) == 0 && fstatat(below, path, &about, AT_SYMLINK_NOFOLLOW) == 0;
    unlock();
    return found;
}

static void fs_rename(fuse_req_t request, fuse_ino_t parent, const char *name, fuse_ino_t new_parent, const char *new_name,
                      unsigned flags) {
    char from[PATH_MAX], to[PATH_MAX];
    int error = exists(new_parent, new_name) ? 0 : name_allocate(is_of_node(new_parent));
    lock();
    if (!error) error = inode_path(inode_of(parent), name, from);
    if (!error) error = inode_path(inode_of(new_parent), new_name, to);
    if (!error) {
        long blocks = flags ? 0 : blocks_under(to);
        inode_loses_name(inode_of(new_parent), new_name, to);
        if (!(error = name_move(from, to, flags))) blocks_freed(blocks);
        inode_has_name(inode_of(new_parent), new_name, to);
        if (flags & RENAME_EXCHANGE) inode_has_name(inode_of(parent), name, from);
    }
    unlock();
    reply(request, error);
}

static void fs_link(fuse_req_t request, fuse_ino_t id, fuse_ino_t parent, const char *name) {
    char path[PATH_MAX];
    struct fuse_entry_param entry;
    int error = name_allocate(is_of_node(parent));
    if (error) return reply(request, error);
    lock();
    int fd = inode_open(inode_of(id), &entry.attr);
    error = fd < 0 ? fd : inode_path(inode_of(parent), name, path);
    if (!error) error = status(linkat(AT_FDCWD, path_of(fd), below, path, AT_SYMLINK_FOLLOW));
    if (!error) name_created(path);
    if (!error) error = look_up(parent, name, false, &entry);
    unlock();
    if (fd >= 0) close(fd);
    reply_entry(request, error, &entry);
}

static void fs_statfs(fuse_req_t request, fuse_ino_t id) {
    (void)id;
    struct statvfs about;
    if (fstatvfs(below, &about) < 0) return reply(request, -errno);
    long left = blocks_left();
    if (left >= 0) about.f_bfree = about.f_bavail = left * PAGE / about.f_frsize;
    fuse_reply_statfs(request, &about);
}

static int open_handle(fuse_ino_t id, struct fuse_file_info *info) {
    struct stat about;
    lock();
    int fd = inode_open(inode_of(id), &about);
    struct file *file = fd < 0 ? NULL : file_open(fd, inode_is_of_node(inode_of(id)));
    int error = fd < 0 ? fd : file ? 0 : -errno;
    if (file && info->flags & O_TRUNC && (error = file_truncate(file, 0))) file_close(file);
    if (!error) {
        struct handle *handle = malloc(sizeof *handle);
        if (!handle) abort();
        *handle = (struct handle){file, file_losses(file)};
        info->fh = (uintptr_t)handle;
        /*
         * If the kernel dropped a page that another handle is writing, it could read the old content before the write
         * arrives here, and would keep that content afterward.
         */
        info->keep_cache = file_keeps_cache(file);
    }
    unlock();
    if (fd >= 0) close(fd);
    return error;
}

static void fs_open(fuse_req_t request, fuse_ino_t id, struct fuse_file_info *info) {
    int error = open_handle(id, info);
    if (error) reply(request, error);
    else fuse_reply_open(request, info);
}

static void fs_create(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *info) {
    struct fuse_entry_param entry;
    int error = create(request, parent, name, S_IFREG | mode, 0, NULL, &entry);
    if (!error && (error = open_handle(entry.ino, info))) {
        char path[PATH_MAX];
        lock();
        if (inode_path(inode_of(parent), name, path) == 0) name_remove(path);
        inode_forget(inode_of(entry.ino), 1);
        unlock();
    }
    if (error) reply(request, error);
    else fuse_reply_create(request, &entry, info);
}

static void fs_release(fuse_req_t request, fuse_ino_t id, struct fuse_file_info *info) {
    (void)id;
    lock();
    file_close(file_of(info));
    unlock();
    free(handle_of(info));
    reply(request, 0);
}

static void fs_read(fuse_req_t request, fuse_ino_t id, size_t size, off_t offset, struct fuse_file_info *info) {
    (void)id;
    int error = fault_apply(READ, file_is_of_node(file_of(info)));
    if (error) return reply(request, error);
    char *data = malloc(size);
    if (!data) abort();
    lock();
    ssize_t result = file_read(file_of(info), data, size, offset);
    unlock();
    if (result < 0) reply(request, result);
    else fuse_reply_buf(request, data, result);
    free(data);
}

/*
 * Syncs a file through a handle. As in Linux 4.13 and later, lost pages are reported once to each handle that was open
 * when they were lost. The caller must hold the lock.
 */
static int sync_handle(struct handle *handle) {
    if (handle->losses == file_losses(handle->file)) return file_sync(handle->file);
    handle->losses = file_losses(handle->file);
    return -EIO;
}

static void fs_write(fuse_req_t request, fuse_ino_t id, const char *from, size_t size, off_t offset, struct fuse_file_info *info) {
    (void)id;
    bool synced = info->flags & (O_SYNC | O_DSYNC), of_node = file_is_of_node(file_of(info));
    int error = fault_apply(WRITE, of_node);
    if (error) return reply(request, error);
    lock();
    long blocks = file_missing_blocks(file_of(info), offset, offset + size);
    unlock();
    error = blocks_allocate(blocks, of_node);
    if (!error && synced) error = delay_sync(request, of_node);
    if (error) return reply(request, error);
    lock();
    ssize_t result = file_write(file_of(info), from, size, offset);
    if (result >= 0 && synced && (error = sync_handle(handle_of(info)))) result = error;
    unlock();
    if (result < 0) reply(request, result);
    else fuse_reply_write(request, result);
}

/*
 * Writes a file's pending data to the backing directory. A real fsync is unnecessary, because the data only has to
 * survive simulated power failures.
 */
static void fs_fsync(fuse_req_t request, fuse_ino_t id, int data_only, struct fuse_file_info *info) {
    (void)id, (void)data_only;
    int error = delay_sync(request, file_is_of_node(file_of(info)));
    if (error == -EINTR) return reply(request, error);
    lock();
    if (!error) error = sync_handle(handle_of(info));
    /*
     * After a failed sync, Linux marks the pages as clean whether or not they reached the disk. Simulate this for half
     * of the failed syncs.
     */
    else if (drand48() < 0.5) file_mark_clean(file_of(info));
    handle_of(info)->losses = file_losses(file_of(info));
    unlock();
    reply(request, error);
}

static void fs_fsyncdir(fuse_req_t request, fuse_ino_t id, int data_only, struct fuse_file_info *info) {
    (void)data_only;
    struct stat about;
    int error = status(fstat(listing_of(info)->fd, &about));
    if (!error) error = delay_sync(request, is_of_node(id));
    lock();
    if (!error) names_synced(about.st_ino);
    unlock();
    reply(request, error);
}

static void fs_fallocate(fuse_req_t request, fuse_ino_t id, int mode, off_t offset, off_t length, struct fuse_file_info *info) {
    (void)id;
    if (mode & ~FALLOC_FL_KEEP_SIZE) return reply(request, -EOPNOTSUPP);
    struct file *file = file_of(info);
    int error = fault_apply(WRITE, file_is_of_node(file));
    if (error) return reply(request, error);
    lock();
    long blocks = file_missing_blocks(file, offset, offset + length);
    unlock();
    error = blocks_allocate(blocks, file_is_of_node(file));
    if (error) return reply(request, error);
    lock();
    file_allocate(file, offset, offset + length);
    if (!mode) file_extend(file, offset + length);
    unlock();
    reply(request, 0);
}

static void fs_opendir(fuse_req_t request, fuse_ino_t id, struct fuse_file_info *info) {
    struct stat about;
    lock();
    int fd = inode_open(inode_of(id), &about);
    unlock();
    if (fd < 0) return reply(request, fd);
    struct listing *listing = calloc(1, sizeof *listing);
    if (!listing) abort();
    listing->fd = fd;
    info->fh = (uintptr_t)listing;
    fuse_reply_open(request, info);
}

static void clear(struct listing *listing) {
    while (listing->count > 0) free(listing->entries[--listing->count]);
    free(listing->entries);
    listing->entries = NULL;
}

static void fs_releasedir(fuse_req_t request, fuse_ino_t id, struct fuse_file_info *info) {
    (void)id;
    close(listing_of(info)->fd);
    clear(listing_of(info));
    free(listing_of(info));
    reply(request, 0);
}

/* Lists a directory. The first call reads all entries, so that concurrent changes cannot garble the listing. */
static void fs_readdir(fuse_req_t request, fuse_ino_t id, size_t size, off_t offset, struct fuse_file_info *info) {
    struct listing *listing = listing_of(info);
    if (offset == 0 || !listing->entries) {
        clear(listing);
        listing->count = scandirat(listing->fd, ".", &listing->entries, NULL, NULL);
        if (listing->count < 0) return reply(request, -errno);
    }
    char data[PAGE];
    size_t used = 0, room = size < PAGE ? size : PAGE;
    while (offset < listing->count) {
        struct dirent *entry = listing->entries[offset++];
        if (id == FUSE_ROOT_ID && !strcmp(entry->d_name, REMOVED)) continue;
        struct stat about = {.st_ino = entry->d_ino, .st_mode = entry->d_type << 12};
        size_t length = fuse_add_direntry(request, data + used, room - used, entry->d_name, &about, offset);
        if (length > room - used) break;
        used += length;
    }
    fuse_reply_buf(request, data, used);
}

/* All writes pass through the kernel, so it need not discard a file's pages whenever the modification time changes. */
static void fs_init(void *unused, struct fuse_conn_info *connection) {
    (void)unused;
    connection->want &= ~FUSE_CAP_AUTO_INVAL_DATA;
}

static const struct fuse_lowlevel_ops operations = {
    .init = fs_init,
    .lookup = fs_lookup, .forget = fs_forget, .getattr = fs_getattr, .setattr = fs_setattr, .readlink = fs_readlink,
    .mkdir = fs_mkdir, .mknod = fs_mknod, .unlink = fs_unlink, .rmdir = fs_unlink, .symlink = fs_symlink,
    .rename = fs_rename, .link = fs_link, .statfs = fs_statfs, .open = fs_open, .create = fs_create,
    .release = fs_release, .read = fs_read, .write = fs_write, .fsync = fs_fsync, .fsyncdir = fs_fsyncdir,
    .fallocate = fs_fallocate, .opendir = fs_opendir, .readdir = fs_readdir, .releasedir = fs_releasedir,
};

static struct fuse_session *session;

void drop_cached_pages(void) {
    lock();
    struct inode **all = inodes_of_files();
    unlock();
    for (struct inode **one = all; *one; one++) fuse_lowlevel_notify_inval_inode(session, (uintptr_t)*one, 0, 0);
    free(all);
}

/*
 * Executes requests until stdin is closed, and then unmounts the file system. The backing directory is left with the
 * durable state.
 */
static void *read_requests(void *unused) {
    (void)unused;
    static char line[4096];
    while (fgets(line, sizeof line, stdin)) command_run(line);
    fuse_session_unmount(session);
    lock();
    names_close();
    _exit(0);
}

int main(int count, char **words) {
    if (count != 3) return fprintf(stderr, "labfs FOLDER MOUNTPOINT\n"), 2;
    below = open(words[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (below < 0) return fprintf(stderr, "%s: %s\n", words[1], strerror(errno)), 1;
    if (names_open(below) < 0) return perror(words[1]), 1;
    root = inodes_open(below);
    setvbuf(stdout, NULL, _IOLBF, 0);
    umask(0);
    srand48(getpid());
    signal(SIGINT, SIG_IGN);
    char *options[] = {"labfs", "-o", "allow_other,default_permissions,fsname=labfs", NULL};
    struct fuse_args arguments = FUSE_ARGS_INIT(3, options);
    session = fuse_session_new(&arguments, &operations, sizeof operations, NULL);
    if (!session || fuse_session_mount(session, words[2]) != 0) return 1;
    pthread_t reader;
    if (pthread_create(&reader, NULL, read_requests, NULL) != 0) return 1;
    /* Each delayed request occupies a thread. Since version 3.12, libfuse starts at most ten by default. */
#if FUSE_VERSION >= 312
    struct fuse_loop_config *threads = fuse_loop_cfg_create();
    fuse_loop_cfg_set_max_threads(threads, 1000);
#else
    struct fuse_loop_config *threads = &(struct fuse_loop_config){.max_idle_threads = 10};
#endif
    int result = fuse_session_loop_mt(session, threads);
    fuse_session_unmount(session);
    return result != 0;
}
