// A library for LD_PRELOAD that sets the wall clock and the monotonic clock of a Go program back together,
// as a pause of its virtual machine does. The file $PAUSED_FILE holds the nanoseconds, as a native int64.
//
// Go calls the vDSO and not libc. So the library points the auxiliary vector at a copy of the vDSO's
// symbol table, before the Go runtime reads it.
#include <elf.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>

#define SECOND 1000000000LL

typedef int (*gettime)(clockid_t, struct timespec *);

static gettime kernel_gettime;
static const volatile int64_t *paused;

static int paused_gettime(clockid_t clock, struct timespec *ts) {
  int status = kernel_gettime(clock, ts);
  if (status != 0 || (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC)) return status;
  int64_t now = ts->tv_sec * SECOND + ts->tv_nsec - *paused;
  *ts = (struct timespec){now / SECOND, now % SECOND};
  return 0;
}

// redirect makes each function of the copy lead to the original, except that of clock_gettime.
static void redirect(char *copy, char *original, const Elf64_Shdr *table, const char *names) {
  Elf64_Sym *symbols = (Elf64_Sym *)(copy + table->sh_offset);
  for (size_t i = 0; i < table->sh_size / sizeof *symbols; i++) {
    if (ELF64_ST_TYPE(symbols[i].st_info) != STT_FUNC) continue;
    uintptr_t target = (uintptr_t)original + symbols[i].st_value;
    if (strcmp(names + symbols[i].st_name, "__vdso_clock_gettime") == 0) {
      kernel_gettime = (gettime)target;
      target = (uintptr_t)paused_gettime;
    }
    symbols[i].st_value = target - (uintptr_t)copy;
  }
}

static char *copy_vdso(char *original) {
  const Elf64_Ehdr *header = (Elf64_Ehdr *)original;
  const Elf64_Shdr *sections = (Elf64_Shdr *)(original + header->e_shoff);
  size_t size = (char *)(sections + header->e_shnum) - original;
  char *copy = malloc(size);
  if (copy == NULL) abort();
  memcpy(copy, original, size);
  for (const Elf64_Shdr *s = sections; s < sections + header->e_shnum; s++) {
    if (s->sh_type == SHT_DYNSYM) redirect(copy, original, s, original + sections[s->sh_link].sh_offset);
  }
  return copy;
}

__attribute__((constructor)) static void install(int argc, char **argv, char **env) {
  paused = mmap(NULL, sizeof *paused, PROT_READ, MAP_SHARED, open(getenv("PAUSED_FILE"), O_RDONLY), 0);
  if (paused == MAP_FAILED) abort();
  while (*env++ != NULL) continue; // the auxiliary vector follows the environment
  for (Elf64_auxv_t *entry = (Elf64_auxv_t *)env; entry->a_type != AT_NULL; entry++) {
    if (entry->a_type == AT_SYSINFO_EHDR) entry->a_un.a_val = (uintptr_t)copy_vdso((char *)entry->a_un.a_val);
  }
}
