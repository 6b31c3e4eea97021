//go:build cgo

#define _GNU_SOURCE
#include "hook_linux.h"

#include <inttypes.h>
#include <limits.h>
#include <malloc.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

// The slacks are those of slack_linux.go, in nanoseconds.
enum { usual_slack = 50000, raised_slack = 250000 };

enum { cores_per_heap = 4, heaps_max = 8 };

// memory_per_heap is four times the budget that a heap is worth, as a dedicated machine has.
static const int64_t memory_per_heap = INT64_C(8) << 30;

int dunlin_heaps;

static int64_t least(int64_t a, int64_t b) { return a < b ? a : b; }

int dunlin_heaps_for(int64_t cores, int64_t memory) {
	// The kernel keeps some memory for itself, so a machine of 16 GiB reports a little less.
	int64_t by_memory = memory / (memory_per_heap - memory_per_heap / 16);
	int64_t heaps = least(least(cores / cores_per_heap, by_memory), heaps_max);
	return heaps > 1 ? (int)heaps : 1;
}

// read_limit returns the number in a cgroup's file, or INT64_MAX if the file is missing or says "max".
static int64_t read_limit(const char *mount, const char *group, const char *name) {
	char path[PATH_MAX];
	if (snprintf(path, sizeof path, "%s%s/%s", mount, group, name) >= (int)sizeof path) {
		return INT64_MAX;
	}
	FILE *file = fopen(path, "re");
	if (file == NULL) {
		return INT64_MAX;
	}
	int64_t limit;
	if (fscanf(file, "%" SCNd64, &limit) != 1) {
		limit = INT64_MAX;
	}
	fclose(file);
	return limit;
}

// lowest_limit walks up from a cgroup, and shortens its name on the way. It ends at the mount itself, where a
// container that sees only its own part of the hierarchy has its limit.
static int64_t lowest_limit(const char *mount, char *group, const char *name) {
	int64_t limit = read_limit(mount, group, name);
	for (char *slash = strrchr(group, '/'); slash != NULL; slash = strrchr(group, '/')) {
		*slash = '\0';
		limit = least(limit, read_limit(mount, group, name));
	}
	return limit;
}

int64_t dunlin_cgroup_memory(const char *membership, const char *root) {
	FILE *file = fopen(membership, "re");
	if (file == NULL) {
		return INT64_MAX;
	}
	char version1[PATH_MAX];
	snprintf(version1, sizeof version1, "%s/memory", root);
	int64_t limit = INT64_MAX;
	char line[PATH_MAX];
	while (fgets(line, sizeof line, file) != NULL) { // ID:CONTROLLERS:GROUP
		line[strcspn(line, "\n")] = '\0';
		char *memory = strstr(line, ":memory:");
		if (strncmp(line, "0::", strlen("0::")) == 0) {
			limit = least(limit, lowest_limit(root, line + strlen("0::"), "memory.max"));
		} else if (memory != NULL) {
			limit = least(limit, lowest_limit(version1, memory + strlen(":memory:"), "memory.limit_in_bytes"));
		}
	}
	fclose(file);
	return limit;
}

// is_serve reports whether the first word of the command line is "serve". As for the parser of the commands, a
// flag before that word takes the next argument as its value, unless it has an equals sign.
static bool is_serve(void) {
	FILE *file = fopen("/proc/self/cmdline", "re"); // not every C library gives a constructor the arguments
	if (file == NULL) {
		return false;
	}
	char *argument = NULL;
	size_t size = 0;
	bool serves = false;
	bool skips = true; // the program's name
	while (getdelim(&argument, &size, '\0', file) > 0) {
		if (skips) {
			skips = false;
		} else if (argument[0] == '-') {
			skips = strchr(argument, '=') == NULL;
		} else {
			serves = strcmp(argument, "serve") == 0;
			break;
		}
	}
	free(argument);
	fclose(file);
	return serves;
}

static void raise_slack(void) {
	if (prctl(PR_GET_TIMERSLACK, 0, 0, 0, 0) == usual_slack) {
		prctl(PR_SET_TIMERSLACK, raised_slack, 0, 0, 0); // if a sandbox refuses, the node only needs more CPU
	}
}

static void allow_heaps(void) {
#ifdef __GLIBC__
	if (getenv("MALLOC_ARENA_MAX") != NULL) {
		return;
	}
	cpu_set_t allowed;
	int64_t cores = sysconf(_SC_NPROCESSORS_ONLN);
	if (sched_getaffinity(0, sizeof allowed, &allowed) == 0) {
		cores = CPU_COUNT(&allowed);
	}
	int64_t machine = (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE);
	int64_t memory = least(machine, dunlin_cgroup_memory("/proc/self/cgroup", "/sys/fs/cgroup"));
	dunlin_heaps = dunlin_heaps_for(cores, memory);
	mallopt(M_ARENA_MAX, dunlin_heaps);
#endif
}

// It has no priority, and so runs after the constructor of package storage.
__attribute__((constructor)) static void dunlin_tune_node(void) {
	if (is_serve()) {
		raise_slack();
		allow_heaps();
	}
}
