/*
 * This file drives the library's scanner and grammar in place of pg_query_parse_protobuf, which has no stack guard, fixed keywords
 * and a slow encoder. Its headers cannot be included from another module, so the declarations repeat those of the version in go.mod.
 *
 * The library allocates at each level when it copies a tree or converts it to messages. So the allocator of its memory context is
 * replaced by one that watches the stack.
 */
#include <setjmp.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "parse.h"

/* The start of MemoryContextMethods and of MemoryContextData (memnodes.h). */
typedef struct {
	void *(*alloc)(void *context, size_t size, int flags);
	void *others[8];
} methods;

typedef struct {
	int type;
	bool is_reset, allowed_in_critical_section;
	size_t allocated;
	const methods *methods;
} context;

/* base_yy_extra_type (gramparse.h), which begins with core_yy_extra_type (scanner.h). */
typedef struct {
	struct {
		char *buffer;
		size_t length;
		const void *keywords, *tokens;
		int backslash_quote;
		bool escape_warning, standard_strings;
		char *literal;
		int literal_length, literal_room, state, comment_depth;
		char *dollar_quote;
		int saved_location, utf16_first_part;
		bool warn_on_escape, saw_non_ascii;
		int token_end;
	} scanner;
	bool have_lookahead;
	int lookahead_token;
	void *lookahead_value;
	int lookahead_location;
	char *lookahead_end, lookahead_char;
	void *statements;
} grammar;

/* The start of ErrorData (elog.h). */
typedef struct {
	int level;
	bool flags[4];
	const char *file;
	int line;
	const char *function, *domains[2];
	int code;
	const char *message, *other_texts[11];
	int position;
} error_data;

/* RawStmt (parsenodes.h). */
typedef struct {
	int type;
	const void *statement;
	int location, length;
} raw_statement;

extern __thread sigjmp_buf *PG_exception_stack;
extern __thread void *CurrentMemoryContext, *error_context_stack;
extern const uint16_t ScanKeywordTokens[];
context *pg_query_enter_memory_context(void);
void pg_query_exit_memory_context(context *);
void *scanner_init(const char *text, void *extra, const void *keywords, const uint16_t *tokens);
int base_yyparse(void *scanner);
error_data *CopyErrorData(void);
void FlushErrorState(void);
void *lappend(void *list, void *element);
typedef struct {
	size_t length;
	char *data;
} protobuf;
protobuf pg_query_nodes_to_protobuf(const void *statements);

/* How the library is left. It passes RAISED itself. */
enum { RAISED = 1, STACK_USED_UP, CONVERTED };

typedef struct {
	sigjmp_buf out;
	uintptr_t floor; /* the stack may grow down to here */
	const methods *original;
	bool converting;
	void **messages; /* one for each statement */
	size_t count;
	text encoded;
} parser;

static __thread parser current;

void guard_stack(void) {
	if ((uintptr_t)__builtin_frame_address(0) < current.floor)
		siglongjmp(current.out, STACK_USED_UP);
}

/*
 * The library converts and encodes in one function, which has to be left in between. Its first allocation is the array of the
 * statements' messages. A sentinel follows the real statements, so these are complete when the array's last element is set.
 */
static void *allocate(void *context, size_t size, int flags) {
	parser *p = &current;
	guard_stack();
	if (p->messages != NULL && p->messages[p->count] != NULL)
		siglongjmp(p->out, CONVERTED);
	void *memory = p->original->alloc(context, size, flags);
	if (p->converting && p->messages == NULL) {
		p->messages = memset(memory, 0, size);
		p->count = size / sizeof(void *) - 1;
	}
	return memory;
}

/* convert parses a text into current.messages. It returns only if the library has changed. */
static void convert(request r) {
	static raw_statement sentinel = {.statement = &sentinel};
	grammar g = {0};
	base_yyparse(scanner_init(r.text, &g, keyword_list(r.all_keywords), ScanKeywordTokens)); /* it raises its errors */
	void *statements = lappend(g.statements, &sentinel);
	current.converting = true;
	pg_query_nodes_to_protobuf(statements);
}

static result rejection(context *c) {
	CurrentMemoryContext = c;
	const error_data *e = CopyErrorData();
	size_t message = strlen(e->message) + 1, file = strlen(e->file) + 1;
	char *texts = malloc(message + file + strlen(e->function) + 1);
	FlushErrorState();
	if (texts == NULL)
		return (result){NO_MEMORY};
	return (result){REJECTED, texts, .message = strcpy(texts, e->message), .file = strcpy(texts + message, e->file),
					.function = strcpy(texts + message + file, e->function), .line = e->line, .position = e->position};
}

result parse_text(request r) {
	context *c = pg_query_enter_memory_context();
	parser *p = &current;
	methods watched = *c->methods;
	result out;
	watched.alloc = allocate;
	p->floor = (uintptr_t)__builtin_frame_address(0) - r.guarded;
	p->original = c->methods, p->converting = false, p->messages = NULL, p->encoded = (text){0};
	c->methods = &watched;
	PG_exception_stack = &p->out;
	switch (sigsetjmp(p->out, 0)) {
	case 0:
		convert(r);
		abort();
	case CONVERTED:
		if (encode_statements(&p->encoded, p->messages, p->count)) {
			text t = p->encoded;
			out = (result){PARSED, t.data, t.len > 0 ? t.data + t.room - t.len : NULL, t.len};
		} else
			out = (result){NO_MEMORY, p->encoded.data};
		break;
	case STACK_USED_UP:
		FlushErrorState(); /* an error may have been under way */
		out = (result){TOO_DEEP, p->encoded.data};
		break;
	default:
		c->methods = p->original;
		out = rejection(c);
	}
	PG_exception_stack = NULL, error_context_stack = NULL;
	c->methods = p->original;
	pg_query_exit_memory_context(c);
	return out;
}
