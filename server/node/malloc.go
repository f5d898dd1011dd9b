package node

/*
#include <stdlib.h>
#ifdef __GLIBC__
#include <malloc.h>

static void trim(void) { malloc_trim(0); }
#else
static void trim(void) {}
#endif
*/
import "C"

// trimC gives the system what C's allocator has free.
func trimC() { C.trim() }
