// Package arenas limits the arenas of glibc's allocator in a program that imports it.
package arenas

/*
#include <stdlib.h>
#include <unistd.h>
#ifdef __GLIBC__
#include <malloc.h>

// The store's blocks are allocated by one thread and freed by another. Each arena keeps its peak size, and glibc creates eight for
// each processor. The limit holds for the whole process, so only the command sets it, not a program that embeds a node.
__attribute__((constructor)) static void limit_arenas(void) {
	long half = sysconf(_SC_NPROCESSORS_ONLN) / 2;
	if (getenv("MALLOC_ARENA_MAX") == NULL) mallopt(M_ARENA_MAX, half > 1 ? half : 1);
}
#endif
*/
import "C"
