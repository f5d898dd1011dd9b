package platform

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

// TrimC gives the system what C's allocator has free.
func TrimC() { C.trim() }
