/* Executes requests of the form `ID COMMAND ARGUMENT...`, and responds with `ID ok VALUE...` or `ID error REASON`. */
#include "labfs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static char *word(char **rest) {
    char *found;
    while ((found = strsep(rest, " \t\n")) && !*found) {}
    return found;
}

static void crash(const char *id, const char *pages, const char *names) {
    double keep_pages, keep_names;
    if (!parse_number(pages, 1, &keep_pages) || !parse_number(names, 1, &keep_names)) {
        printf("%s error invalid fractions to keep: %.32s of pages, %.32s of names\n", id, pages, names);
        return;
    }
    long lost, kept;
    lock();
    long undone = names_crash(keep_names);
    store_crash(keep_pages, keep_names > 0, &lost, &kept);
    unlock();
    /* The kernel rounds a timeout up to its clock ticks, which take at most 10 ms. */
    for (struct timespec left = {.tv_nsec = (CACHE_MS + 25) * 1000000L}; nanosleep(&left, &left) < 0;) {}
    printf("%s ok %ld %ld %ld\n", id, lost, kept, undone);
}

static void mark_durable(const char *id) {
    lock();
    int error = store_sync();
    names_mark_durable();
    unlock();
    if (error) printf("%s error %s\n", id, strerror(-error));
    else printf("%s ok\n", id);
}

static void slow_syncs(const char *id, const char *limit) {
    double ms;
    if (parse_number(limit, 60000, &ms)) printf("%s ok %ld\n", id, syncs_slow_down(ms));
    else printf("%s error a sync cannot take %.32s ms\n", id, limit);
}

void command_run(char *line) {
    char *id = word(&line), *command = word(&line);
    char *words[4];
    int count = 0;
    while (count < 4 && (words[count] = word(&line))) count++;
    if (!id) return;
    if (command && !strcmp(command, "crash") && count == 2) crash(id, words[0], words[1]);
    else if (command && !strcmp(command, "mark-durable") && count == 0) mark_durable(id);
    else if (command && !strcmp(command, "slow-syncs") && count == 1) slow_syncs(id, words[0]);
    else if (command && !strcmp(command, "set-fault") && count == 4) {
        bool valid = fault_set(words[0], words[1], words[2], words[3]);
        if (valid && !strcmp(words[0], "read")) drop_cached_pages();
        printf(valid ? "%s ok\n" : "%s error no such fault\n", id);
    } else if (command && !strcmp(command, "hits") && count == 1) {
        long hits = fault_hits(words[0]);
        if (hits < 0) printf("%s error no such operation\n", id);
        else printf("%s ok %ld\n", id, hits);
    } else printf("%s error unknown command %.64s\n", id, command ? command : "");
}
