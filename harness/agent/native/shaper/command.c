/* Executes requests of the form `ID COMMAND ARGUMENT...`, and responds with `ID ok VALUE...` or `ID error REASON`. */
#include "shaper.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char *word(char **rest) {
    char *found;
    while ((found = strsep(rest, " \t")) && !*found) {}
    return found;
}

/*
 * How long a link keeps its packet filter rule after its shaping ends. The rule is kept because most links are soon
 * shaped again.
 */
static const nanoseconds CLEANUP_NS = 2000000000;

static bool has_same_timing(const struct shaping *a, const struct shaping *b) {
    return a->delay == b->delay && a->jitter == b->jitter && a->overtake == b->overtake && a->rate == b->rate && a->hold == b->hold;
}

static bool set_link(struct namespace *namespace, const char *address, const char *how) {
    struct address to;
    struct shaping shaping;
    if (!address_parse(address, &to) || !shaping_parse(how, &shaping)) return false;
    struct link *link = namespace_link(namespace, &to);
    if (shaping_is_default(&shaping)) {
        namespace->cleanup_at = now() + CLEANUP_NS;
        if (!link) return true;
    } else if (!link) {
        link = calloc(1, sizeof *link);
        if (!link) return fail("out of memory");
        link->to = to;
        link->next = namespace->links;
        namespace->links = link;
    }
    /*
     * If the timing changes, deliver the delayed packets now, so that packets sent under the new settings do not overtake
     * them. Any other change comes from an unrelated fault, which must not cut a delay short.
     */
    if (shaping_is_default(&shaping) || !has_same_timing(&link->shaping, &shaping)) {
        schedule_flush(link);
        link->busy_until = 0;
    }
    link->shaping = shaping;
    return true;
}

/*
 * Executes the `shape` command. The packet filter rules are written at the end, once per namespace for all the links
 * that changed.
 */
static bool shape(char *rest) {
    bool ok = true;
    for (char *name; ok && (name = word(&rest));) {
        char *address = word(&rest), *how = word(&rest);
        struct namespace *namespace = how ? namespace_find(name) : NULL;
        if (!how) fail("shape takes NAME ADDRESS HOW");
        ok = namespace && set_link(namespace, address, how);
    }
    for (struct namespace *namespace = namespaces; ok && namespace; namespace = namespace->next) ok = rules_add(namespace);
    return ok;
}

static bool run(const char *command, char *rest) {
    if (!strcmp(command, "shape")) return shape(rest);
    char *name = word(&rest), *path = word(&rest);
    if (!strcmp(command, "enter") && path) return namespace_enter(name, path);
    if (!strcmp(command, "leave") && name) return namespace_leave(name), true;
    if (!strcmp(command, "exempt-port") && name) return packet_exempt_port(atoi(name)), true;
    return fail("unknown command %.64s", command);
}

void command_run(char *line) {
    char *rest = line, *id = word(&rest), *command = word(&rest);
    if (!command) return;
    bool counts_packets = !strcmp(command, "count-packets");
    if (counts_packets || !strcmp(command, "count-lost-replies")) {
        struct namespace *namespace = namespace_find(rest ? rest : "");
        if (namespace) printf("%s ok %llu\n", id, (unsigned long long)(counts_packets ? namespace->packet_count : namespace->lost_replies));
        else printf("%s error %s\n", id, failure);
    } else if (run(command, rest)) printf("%s ok\n", id);
    else printf("%s error %s\n", id, failure);
}
