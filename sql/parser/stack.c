#define _GNU_SOURCE
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>

#include "parse.h"

enum {
	MARGIN = 64 << 10,     /* for the calls between two checks of the stack */
	THREAD_DATA = 1 << 20, /* for the guard pages and thread-local variables of a new thread */
	PAGES = 64 << 10,      /* a multiple of every page size */
	UTF8 = 6,
};

#if defined(__linux__) && !defined(__GLIBC__)
/* musl gives a thread 128 kB. That would be safe, but most texts would need a thread of their own. */
__attribute__((constructor)) static void enlarge_stacks(void) {
	pthread_attr_t attr;
	if (pthread_attr_init(&attr) == 0 && pthread_attr_setstacksize(&attr, 8 << 20) == 0)
		pthread_setattr_default_np(&attr);
}
#endif

/* stack_end returns the lowest address of this thread's stack, or 0. */
static uintptr_t stack_end(void) {
#ifdef __APPLE__
	return (uintptr_t)pthread_get_stackaddr_np(pthread_self()) - pthread_get_stacksize_np(pthread_self());
#else
	pthread_attr_t attr;
	void *low = NULL;
	size_t size;
	if (pthread_getattr_np(pthread_self(), &attr) == 0) {
		pthread_attr_getstack(&attr, &low, &size);
		pthread_attr_destroy(&attr);
	}
	return (uintptr_t)low;
#endif
}

result parse_here(request r) {
	static __thread uintptr_t end;
	uintptr_t here = (uintptr_t)__builtin_frame_address(0);
	if (end == 0)
		end = stack_end();
	if (end == 0 || here < end + MARGIN + r.unguarded)
		return (result){TOO_DEEP};
	if (r.guarded > here - end - MARGIN)
		r.guarded = here - end - MARGIN;
	return parse_text(r);
}

typedef struct {
	request request;
	result result;
} call;

extern __thread sig_atomic_t pg_query_initialized;
void MemoryContextInit(void);
void SetDatabaseEncoding(int);
void pg_query_exit(void);

/* run_call does the work of pg_query_init itself, since that uses up one of the process's few thread keys each time. */
static void *run_call(void *argument) {
	call *c = argument;
	pg_query_initialized = 1;
	MemoryContextInit();
	SetDatabaseEncoding(UTF8);
	c->result = parse_text(c->request);
	pg_query_exit();
	return NULL;
}

/* The stack is only address space, until a text is deep enough to touch it. */
result parse_on_new_thread(request r) {
	call c = {r, {NO_MEMORY}};
	size_t size = ((r.guarded > r.unguarded ? r.guarded : r.unguarded) + MARGIN + THREAD_DATA) / PAGES * PAGES;
	pthread_attr_t attr;
	pthread_t thread;
	char *stack = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANON | MAP_NORESERVE, -1, 0);
	if (stack == MAP_FAILED)
		return c.result;
	if (mprotect(stack, PAGES, PROT_NONE) == 0 && pthread_attr_init(&attr) == 0) {
		if (pthread_attr_setstack(&attr, stack + PAGES, size - PAGES) == 0 && pthread_create(&thread, &attr, run_call, &c) == 0)
			pthread_join(thread, NULL);
		pthread_attr_destroy(&attr);
	}
	munmap(stack, size);
	return c.result;
}
