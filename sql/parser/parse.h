#include <stddef.h>
#include <stdint.h>

/* outcome says how a parse has ended. */
typedef enum { PARSED, REJECTED, TOO_DEEP, NO_MEMORY } outcome;

/* result is a tree in protocol buffers, or the grammar's error. The caller frees memory, which holds tree or message. */
typedef struct {
	outcome outcome;
	void *memory;
	const uint8_t *tree;
	size_t length;
	const char *message, *file, *function;
	int line, position;
} result;

/* request is a text, and the stack that it may take. */
typedef struct {
	const char *text;
	int all_keywords;
	size_t guarded;   /* the limit for the recursion that guard_stack watches */
	size_t unguarded; /* what the other recursion takes at most */
} request;

/* stack.c: each gives TOO_DEEP rather than overflow its stack. */
result parse_here(request r);
result parse_on_new_thread(request r);

/* parse.c */
result parse_text(request r);
void guard_stack(void);

/* words.c */
const void *keyword_list(int all_keywords);

/* encode.c: text is the last len bytes of room. */
typedef struct {
	uint8_t *data;
	size_t room, len;
} text;

int encode_statements(text *t, void **statements, size_t n);
