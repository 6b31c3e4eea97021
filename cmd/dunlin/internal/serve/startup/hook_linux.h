#include <stdint.h>

// dunlin_heaps is how many C heaps the constructor has allowed; 0 if it has left that alone.
extern int dunlin_heaps;

// dunlin_heaps_for is how many C heaps both the cores and the bytes of memory justify.
int dunlin_heaps_for(int64_t cores, int64_t memory);

// dunlin_cgroup_memory is the lowest limit of the cgroups that a file like /proc/self/cgroup names, and of their
// ancestors, in a hierarchy that is mounted at root. It is INT64_MAX if there is none.
int64_t dunlin_cgroup_memory(const char *membership, const char *root);
