#!/usr/bin/env bash
# On Linux 6.18 with the default settings of libfuse 3.18.2, a read can return old data after a write has completed. The
# kernel puts a whole page into its cache before the file system has received the write. Opening the file again drops
# that page, a read fetches the old content, and nothing replaces it when the write ends. `kernel_cache` prevents this.
# The script needs a C compiler, /dev/fuse and the right to create namespaces.
# The output was:
#   default: after the write of "new", the reader sees "old"
#   kernel_cache: after the write of "new", the reader sees "new"
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels libfuse3=3.18.2 > /dev/null || exit 2
cat > page.c << 'EOF'
/* A file system with one file of one page. A write takes half a second. */
#define FUSE_USE_VERSION 31
#include <fuse3/fuse.h>
#include <string.h>
#include <unistd.h>
static char page[4096] = "old";
static int keeps;
static void *init(struct fuse_conn_info *connection, struct fuse_config *config) {
    config->kernel_cache = keeps;
    return NULL;
}
static int attributes(const char *path, struct stat *about, struct fuse_file_info *info) {
    *about = (struct stat){.st_mode = path[1] ? S_IFREG | 0666 : S_IFDIR | 0777, .st_nlink = 1, .st_size = sizeof page};
    return 0;
}
static int get(const char *path, char *to, size_t size, off_t at, struct fuse_file_info *info) {
    return at ? 0 : (memcpy(to, page, sizeof page), sizeof page);
}
static int put(const char *path, const char *from, size_t size, off_t at, struct fuse_file_info *info) {
    usleep(500000);
    memcpy(page, from, sizeof page);
    return size;
}
int main(int count, char **words) {
    struct fuse_operations operations = {.init = init, .getattr = attributes, .read = get, .write = put};
    char *arguments[] = {"page", "-f", "-o", "attr_timeout=60", "mounted", NULL};
    keeps = !strcmp(words[1], "kernel_cache");
    return fuse_main(5, arguments, &operations, NULL);
}
EOF
cc -D_FILE_OFFSET_BITS=64 -Ipackages/include page.c -o page -Lpackages/lib -Wl,-rpath,"$folder/packages/lib" -lfuse3 || exit 2
cat > test.mjs << 'EOF'
import { open } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
const written = (await open('mounted/file', 'r+')).write(Buffer.alloc(4096, 'new'), 0, 4096, 0);
await sleep(100);
const reader = await open('mounted/file');
const read = async () => String((await reader.read(Buffer.alloc(3), 0, 3, 0)).buffer);
await read();
await written;
console.log(`${process.argv[2]}: after the write of "new", the reader sees "${await read()}"`);
EOF
mkdir mounted
for setting in default kernel_cache; do
  timeout 60 unshare --map-root-user --mount --pid --fork --kill-child sh -c \
    './page "$0" & until [ -e mounted/file ]; do sleep 0.1; done; node test.mjs "$0"' $setting
done | tee seen
[ "$(grep -o '"[a-z]*"$' seen | xargs)" = 'old new' ]
