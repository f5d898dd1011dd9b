#include <pthread.h>
#include <stdint.h>
#include "_cgo_export.h"
#include "guard.h"

/* What a thread needs beside the parsing. */
enum { MARGIN = 1 << 20 };

typedef struct {
	uintptr_t call;
	size_t bytes;
} work;

static void *onThread(void *of) {
	const work *w = of;
	stackBytes = w->bytes;
	parseOnStack(w->call);
	return NULL;
}

/* onStack runs one call on a thread of its own with a stack of that many bytes; it gives an errno. */
int onStack(uintptr_t call, size_t bytes) {
	pthread_attr_t attr;
	pthread_t thread;
	work w = {call, bytes};
	int err = pthread_attr_init(&attr);
	if (err != 0)
		return err;
	err = pthread_attr_setstacksize(&attr, bytes + MARGIN);
	if (err == 0)
		err = pthread_create(&thread, &attr, onThread, &w);
	pthread_attr_destroy(&attr);
	return err != 0 ? err : pthread_join(thread, NULL);
}
