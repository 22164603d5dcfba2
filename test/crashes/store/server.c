/* A durable store on a single node. system.ts describes its arguments, its requests and its troubles. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

struct entry { char key[64], *value, *older; struct entry *next; };

static struct entry *entries, *volatile nothing;
static const char *troubles;
static int journal;

static int has(const char *trouble)
{
    char word[64];

    snprintf(word, sizeof word, ",%s,", trouble);
    return strstr(troubles, word) != NULL;
}

static struct entry *find(const char *key)
{
    struct entry *entry = entries;

    while (entry && strcmp(entry->key, key)) entry = entry->next;
    if (entry) return entry;
    entry = calloc(1, sizeof *entry);
    *entry = (struct entry){ .value = strdup(""), .older = strdup(""), .next = entries };
    strcpy(entry->key, key);
    return entries = entry;
}

static void apply(const char *verb, const char *key, const char *value)
{
    struct entry *entry = find(key);
    char *next;

    if (!strcmp(verb, "put")) asprintf(&next, "%s", value);
    else if (!strcmp(verb, "push")) asprintf(&next, "%s %s", entry->value, value);
    else asprintf(&next, "%ld", atol(entry->value) + atol(value));
    free(entry->older);
    entry->older = entry->value;
    entry->value = next;
}

/* The kernel cannot provide a page of an empty file, and reports that as it reports a failed read. */
static void read_mapped_file(void)
{
    *(volatile char *)mmap(NULL, 1, PROT_READ, MAP_SHARED, memfd_create("empty", 0), 0);
}

static void save(const char *verb, const char *key, const char *value)
{
    char line[256];
    int length = snprintf(line, sizeof line, "%s %s %s\n", verb, key, value);
    int is_saved = write(journal, line, length) == length && fsync(journal) == 0;

    if (is_saved) return;
    if (has("assert-on-disk-error")) assert(is_saved);
    if (has("null-on-disk-error")) nothing->value = line;
    if (has("bus-on-disk-error")) read_mapped_file();
    perror("fatal: cannot write the journal");
    exit(1);
}

/* Needs more memory than the fault `out-of-memory` ever leaves. */
static void use_buffer(void)
{
    char *volatile buffer = malloc(128 << 20);

    if (has("unchecked-allocation")) *buffer = 1;
    if (buffer) return free(buffer);
    while ((buffer = malloc(1 << 16))) continue;
    memset(alloca(2 << 20), 1, 2 << 20);
    fputs("fatal: cannot allocate a buffer\n", stderr);
    exit(1);
}

static void compact(void) { nothing->next = NULL; }

static void shut_down(int signal)
{
    if (has("null-on-shutdown")) nothing->older = NULL;
    _exit(0);
}

static const char *serve(const char *verb, const char *key, const char *value)
{
    static int requests, reads, pushes, additions;

    requests += has("early") ? 20 : 1;
    if (has("buffer")) use_buffer();
    if (has("assert")) assert(requests < 400);
    if (has("null") && !strcmp(verb, "put") && requests > 150) compact();
    if (has("bus") && !strcmp(verb, "put") && requests > 150) read_mapped_file();
    if (has("child") && requests == 100) {
        if (fork() == 0) compact();
        wait(NULL);
    }
    if (has("worker") && requests == 100 && fork() == 0) {
        closefrom(3);
        setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
        sleep(2);
        compact();
    }
    if (has("worker")) waitpid(-1, NULL, WNOHANG);
    if (has("alarming-log") && requests % 20 == 0)
        fputs("panic: this is only a drill\nFATAL ERROR: Assertion failed, and no Segmentation fault followed\n"
              "WARNING: DATA RACE detection is off\nthread 'main' never panicked at all\nTypeError: none\n", stderr);
    if (!strcmp(verb, "get")) return has("stale") && ++reads % 20 == 0 ? find(key)->older : find(key)->value;
    if (!(has("lost") && !strcmp(verb, "push") && ++pushes % 25 == 0)) save(verb, key, value);
    apply(verb, key, value);
    if (has("twice") && !strcmp(verb, "add") && ++additions % 40 == 0) save(verb, key, value), apply(verb, key, value);
    return "";
}

/* Replays the journal, and removes an incomplete last line. */
static void recover(void)
{
    FILE *file = fdopen(dup(journal), "r");
    char line[256], verb[8], key[64], value[64];
    long end = 0;

    for (; fgets(line, sizeof line, file) && strchr(line, '\n') && sscanf(line, "%7s %63s %63s", verb, key, value) == 3; end = ftell(file))
        apply(verb, key, value);
    if (ferror(file) || ftruncate(journal, end) != 0 || fsync(journal) != 0) exit(1);
    if (has("assert-on-restart")) assert(entries == NULL);
}

int main(int count, char **arguments)
{
    struct sockaddr_in address = { AF_INET, htons(atoi(arguments[2])), { inet_addr(arguments[1]) } };
    int server = socket(AF_INET, SOCK_STREAM, 0), yes = 1;

    troubles = arguments[3];
    if (has("once") && access("journal", F_OK) == 0) troubles = "";
    if (has("short-dump")) setrlimit(RLIMIT_CORE, &(struct rlimit){ 1 << 16, 1 << 16 });
    signal(SIGPIPE, SIG_IGN);
    signal(SIGTERM, shut_down);
    if ((journal = open("journal", O_RDWR | O_CREAT | O_APPEND, 0600)) < 0 || fsync(open(".", O_RDONLY)) != 0) return 1;
    recover();
    setsockopt(server, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(server, (struct sockaddr *)&address, sizeof address) != 0 || listen(server, 128) != 0) return 1;
    for (;;) {
        char line[256] = "", verb[8], key[64], value[64];
        int client = accept(server, NULL, NULL);

        setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ 1 }, sizeof(struct timeval));
        if (read(client, line, sizeof line - 1) > 0 && sscanf(line, "%7s %63s %63s", verb, key, value) == 3)
            dprintf(client, "%s\n", serve(verb, key, value));
        close(client);
    }
}
