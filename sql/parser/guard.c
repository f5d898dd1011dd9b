#include "guard.h"

/* An ordinary thread has two megabytes at least. */
__thread size_t stackBytes = 1 << 20;

#ifdef __linux__ /* as encode.c */
#include <setjmp.h>
#include <stdint.h>
#include <string.h>

/*
 * No count of brackets and operators knows all the ways in which a text gets deep. So the stack itself is watched, wherever
 * the library calls itself for each level of a tree:
 *
 *   - While it writes a tree, it asks for memory at each level. If the stack is used up then, it gives no bytes at all.
 *   - While it parses, it copies and compares some nodes. These ask check_stack_depth, which does nothing in the library.
 *   - It finds the place of an error by walking down the left of an expression. A long text gets no such place.
 */

/* What pg_query.h says of results. */
typedef struct {
	size_t len;
	char *data;
} tree;

typedef struct {
	tree tree;
	char *messages;
	void *error;
} result;

enum { ERROR = 21, LONG_TEXT = 16 << 10 };

static __thread struct {
	uintptr_t floor; /* the stack grows down to here; 0: nothing is parsed */
	jmp_buf *out;    /* while the tree is written */
	int is_long;
} parsing;

static int used_up(void) { return (uintptr_t)__builtin_frame_address(0) < parsing.floor; }

result __real_pg_query_parse_protobuf(const char *text);
tree __real_pg_query_nodes_to_protobuf(const void *nodes);
void *__real_palloc(size_t size);
int __real_exprLocation(const void *node);
_Bool errstart(int level, const char *domain);
int errmsg(const char *format, ...);
void errfinish(const char *file, int line, const char *function);

result __wrap_pg_query_parse_protobuf(const char *text) {
	result r;
	parsing.floor = (uintptr_t)__builtin_frame_address(0) - stackBytes;
	parsing.is_long = strnlen(text, LONG_TEXT) == LONG_TEXT;
	allKeywords = text[0] == '\xfe'; /* allKeywordsMark of level.go */
	r = __real_pg_query_parse_protobuf(text + allKeywords);
	allKeywords = 0;
	parsing.floor = 0;
	return r;
}

/* The library frees all that the writing took, whichever way it ends. */
tree __wrap_pg_query_nodes_to_protobuf(const void *nodes) {
	jmp_buf out;
	tree t;
	if (setjmp(out) != 0) {
		parsing.out = NULL;
		return (tree){0, NULL};
	}
	parsing.out = &out;
	t = __real_pg_query_nodes_to_protobuf(nodes);
	parsing.out = NULL;
	return t;
}

void guardStack(void) {
	if (parsing.out != NULL && used_up())
		longjmp(*parsing.out, 1);
}

void *__wrap_palloc(size_t size) {
	guardStack();
	return __real_palloc(size);
}

void __wrap_check_stack_depth(void) {
	if (used_up() && errstart(ERROR, NULL)) {
		errmsg("stack depth limit exceeded");
		errfinish(__FILE__, __LINE__, __func__);
	}
}

int __wrap_exprLocation(const void *node) { return parsing.is_long ? -1 : __real_exprLocation(node); }
#endif
