/*
 * The files and directories that the kernel knows. The kernel refers to each of them by a handle, and not by a path.
 *
 * A handle remembers the name under which its file was last seen. If that name is removed, the handle keeps a descriptor
 * instead, because programs may go on using the file. A descriptor for every handle would be simpler, but a node can have
 * more files than a process may open.
 */
#include "labfs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BUCKETS 16384

struct inode {
    ino_t number;
    mode_t type;
    /* The kernel's references, plus one for each handle that has this one as its parent. */
    uint64_t references;
    struct inode *parent, *next;
    char *name;
    /* A descriptor that takes the place of the name, or -1. */
    int fd;
};

static struct inode *inodes[BUCKETS];
static long total;
static struct inode root = {.references = 1};

struct inode *inodes_open(int folder) {
    root.fd = folder;
    return &root;
}

/* The backing file system reuses numbers, so several handles may have the same one. The newest is found. */
static struct inode *find(const struct stat *about) {
    struct inode *inode = inodes[about->st_ino % BUCKETS];
    while (inode && inode->number != about->st_ino) inode = inode->next;
    return inode && inode->type == (about->st_mode & S_IFMT) ? inode : NULL;
}

static struct inode *find_at(const char *path) {
    struct stat about;
    return fstatat(root.fd, path, &about, AT_SYMLINK_NOFOLLOW) < 0 ? NULL : find(&about);
}

static void set_name(struct inode *inode, struct inode *parent, const char *name) {
    parent->references++;
    if (inode->parent) inode_forget(inode->parent, 1);
    if (inode->fd >= 0) close(inode->fd);
    free(inode->name);
    inode->parent = parent;
    inode->fd = -1;
    if (!(inode->name = strdup(name))) abort();
}

struct inode *inode_remember(struct inode *parent, const char *name, const struct stat *about, bool is_new) {
    struct inode *inode = is_new ? NULL : find(about);
    if (!inode) {
        struct inode **first = &inodes[about->st_ino % BUCKETS];
        if (!(inode = malloc(sizeof *inode))) abort();
        *inode = (struct inode){.number = about->st_ino, .type = about->st_mode & S_IFMT, .next = *first, .fd = -1};
        *first = inode;
        total++;
    }
    inode->references++;
    set_name(inode, parent, name);
    return inode;
}

void inode_forget(struct inode *inode, uint64_t count) {
    if (inode == &root || (inode->references -= count) > 0) return;
    struct inode **at = &inodes[inode->number % BUCKETS];
    while (*at != inode) at = &(*at)->next;
    *at = inode->next;
    total--;
    if (inode->fd >= 0) close(inode->fd);
    inode_forget(inode->parent, 1);
    free(inode->name);
    free(inode);
}

int inode_path(const struct inode *parent, const char *name, char path[PATH_MAX]) {
    char *const end = path + PATH_MAX, *start = end;
    for (char after = 0;; after = '/', name = parent->name, parent = parent->parent) {
        long length = strlen(name);
        if (start - path <= length) return -ENAMETOOLONG;
        *--start = after;
        memcpy(start -= length, name, length);
        if (parent == &root) break;
    }
    memmove(path, start, end - start);
    return 0;
}

int inode_open(const struct inode *inode, struct stat *about) {
    char path[PATH_MAX];
    int error = inode->fd >= 0 ? 0 : inode_path(inode->parent, inode->name, path);
    if (error) return error;
    int fd = inode->fd >= 0 ? dup(inode->fd) : openat(root.fd, path, O_PATH | O_NOFOLLOW);
    if (fd < 0) return errno == ENOENT ? -ESTALE : -errno;
    if (fstat(fd, about) == 0 && (inode->fd >= 0 || about->st_ino == inode->number)) return fd;
    close(fd);
    return -ESTALE;
}

bool inode_is_of_node(const struct inode *inode) { return inode != &root && inode->parent != &root; }

void inode_loses_name(const struct inode *parent, const char *name, const char *path) {
    struct inode *inode = find_at(path);
    if (inode && inode->fd < 0 && inode->parent == parent && !strcmp(inode->name, name))
        inode->fd = openat(root.fd, path, O_PATH | O_NOFOLLOW);
}

void inode_has_name(struct inode *parent, const char *name, const char *path) {
    struct inode *inode = find_at(path);
    if (inode) set_name(inode, parent, name);
}

struct inode **inodes_of_files(void) {
    struct inode **all = calloc(total + 1, sizeof *all), **next = all;
    if (!all) abort();
    for (int i = 0; i < BUCKETS; i++)
        for (struct inode *inode = inodes[i]; inode; inode = inode->next)
            if (S_ISREG(inode->type)) *next++ = inode;
    return all;
}
