/* Fails in the way that its argument names. */
#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int shared;

static void *count(void *unused)
{
    shared++;
    return unused;
}

static void append_entry(const char *how, int index)
{
    int *volatile entry = malloc(64), *volatile nothing = NULL;
    pthread_t thread;

    if (!strcmp(how, "assert")) assert(index < 0 && "the log has no gaps");
    if (!strcmp(how, "null")) *nothing = index;
    if (!strcmp(how, "abort")) abort();
    if (!strcmp(how, "overflow")) shared = 0x7fffffff, shared += index;
    if (!strcmp(how, "race")) {
        pthread_create(&thread, NULL, count, NULL);
        shared++;
        pthread_join(thread, NULL);
    }
    if (!strcmp(how, "leak")) entry = NULL;
    free(entry);
    if (!strcmp(how, "double-free")) free(entry);
    if (!strcmp(how, "use-after-free")) printf("%d\n", *entry);
}

int main(int words, char **word)
{
    append_entry(word[1], words);
    return 0;
}
