package node

/*
#include <stdlib.h>
#include <unistd.h>
#ifdef __GLIBC__
#include <malloc.h>

// The store's blocks are allotted by one thread and freed by another. Each arena keeps what it once had, and the library
// makes eight for each processor.
__attribute__((constructor)) static void few_arenas(void) {
	long half = sysconf(_SC_NPROCESSORS_ONLN) / 2;
	if (getenv("MALLOC_ARENA_MAX") == NULL) mallopt(M_ARENA_MAX, half > 1 ? half : 1);
}

static void trim(void) { malloc_trim(0); }
#else
static void trim(void) {}
#endif
*/
import "C"

// trimC gives the system what C's allocator has free.
func trimC() { C.trim() }
