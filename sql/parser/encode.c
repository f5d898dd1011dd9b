#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "parse.h"

/*
 * The library hands trees over as protocol buffers. Its encoder asks at each node for every kind of node whether it is
 * that one, and measures all that is within a node again for each node around it. That takes several times as long as
 * the parsing, and for a tree that is deep the square of its size. Here a tree is written in one go from its end to its
 * beginning, so that the length of a part is known when it is due.
 */

/* What protobuf-c says of a message and its fields (protobuf-c.h). */
typedef struct {
	const char *name;
	uint32_t id;
	int label, type;
	unsigned quantifier, offset;
	const void *descriptor, *fallback;
	uint32_t flags;
	unsigned reserved1;
	void *reserved2, *reserved3;
} field;

typedef struct {
	uint32_t magic;
	const char *name, *short_name, *c_name, *package;
	size_t size;
	unsigned n;
	const field *fields;
} descriptor;

typedef struct {
	const descriptor *type;
	unsigned unknown;
	void *unknown_fields;
} message;

enum { REPEATED = 2, NONE = 3 };
enum { INT32 = 0, INT64 = 3, UINT32 = 6, UINT64 = 8, DOUBLE = 11, BOOL, ENUM, STRING, BYTES, MESSAGE };
enum { ONEOF = 1 << 2 };
enum { VARINT = 0, EIGHT_BYTES = 1, LENGTH = 2 };

extern const descriptor pg_query__node__descriptor;

/* before makes room for n bytes more, before the others. */
static uint8_t *before(text *t, size_t n) {
	if (t->room - t->len < n) {
		size_t room = 2 * t->room + n + 1000;
		uint8_t *data = malloc(room);
		if (data == NULL)
			return NULL;
		if (t->len > 0)
			memcpy(data + room - t->len, t->data + t->room - t->len, t->len);
		free(t->data);
		t->data = data;
		t->room = room;
	}
	t->len += n;
	return t->data + t->room - t->len;
}

static int number(text *t, uint64_t v) {
	size_t n = 1;
	uint8_t *at;
	for (uint64_t rest = v >> 7; rest != 0; rest >>= 7)
		n++;
	if ((at = before(t, n)) == NULL)
		return 0;
	for (; n > 1; n--, v >>= 7)
		*at++ = (uint8_t)v | 0x80;
	*at = (uint8_t)v;
	return 1;
}

static int bytes(text *t, const void *b, size_t n) {
	uint8_t *at = before(t, n);
	if (at == NULL)
		return 0;
	memcpy(at, b, n);
	return 1;
}

static int tree(text *t, const message *m);

/* value writes a field that is there. It gives 0 for what the parser has no use for. */
static int value(text *t, const field *f, const void *at) {
	int wire = VARINT, ok;
	size_t end = t->len;
	switch (f->type) {
	case INT32:
	case ENUM:
		ok = number(t, (uint64_t)(int64_t) * (const int32_t *)at);
		break;
	case UINT32:
		ok = number(t, *(const uint32_t *)at);
		break;
	case BOOL:
		ok = number(t, *(const int *)at != 0);
		break;
	case INT64:
	case UINT64:
		ok = number(t, *(const uint64_t *)at);
		break;
	case DOUBLE:
		wire = EIGHT_BYTES;
		ok = bytes(t, at, 8);
		break;
	case STRING: {
		const char *s = *(const char *const *)at;
		wire = LENGTH;
		ok = s == NULL || bytes(t, s, strlen(s));
		break;
	}
	case MESSAGE: {
		const message *m = *(const message *const *)at;
		wire = LENGTH;
		ok = m == NULL || tree(t, m);
		break;
	}
	default:
		return 0;
	}
	return ok && (wire != LENGTH || number(t, t->len - end)) && number(t, (uint64_t)f->id << 3 | wire);
}

/* nothing tells a value that is not written. */
static int nothing(const field *f, const void *at) {
	switch (f->type) {
	case INT64:
	case UINT64:
		return *(const uint64_t *)at == 0;
	case DOUBLE:
		return *(const double *)at == 0;
	case STRING:
		return *(const char *const *)at == NULL || **(const char *const *)at == 0;
	case MESSAGE:
		return *(const void *const *)at == NULL;
	}
	return *(const uint32_t *)at == 0;
}

static int one(text *t, const field *f, const message *m) {
	const char *start = (const char *)m, *at = start + f->offset;
	if (f->label == REPEATED) {
		size_t n = *(const size_t *)(start + f->quantifier);
		if (n > 0 && f->type != MESSAGE && f->type != STRING)
			return 0;
		while (n-- > 0)
			if (!value(t, f, *(const char *const *)at + n * sizeof(void *)))
				return 0;
		return 1;
	}
	if (f->label != NONE)
		return 0;
	if (f->flags & ONEOF) {
		if (*(const uint32_t *)(start + f->quantifier) != f->id)
			return 1;
		if ((f->type == MESSAGE || f->type == STRING) && (*(const void *const *)at == NULL || *(const void *const *)at == f->fallback))
			return 1;
		return value(t, f, at);
	}
	return nothing(f, at) || value(t, f, at);
}

static int tree(text *t, const message *m) {
	const descriptor *d = m->type;
	guard_stack();
	if (m->unknown != 0)
		return 0;
	if (d == &pg_query__node__descriptor) { /* one of many kinds, which are numbered from 1 on */
		uint32_t kind = *(const uint32_t *)((const char *)m + d->fields[0].quantifier);
		if (kind >= 1 && kind <= d->n && d->fields[kind - 1].id == kind)
			return one(t, &d->fields[kind - 1], m);
	}
	for (unsigned i = d->n; i-- > 0;)
		if (!one(t, &d->fields[i], m))
			return 0;
	return 1;
}

/* encode_statements writes a ParseResult, and gives 0 if memory is short. */
int encode_statements(text *t, void **statements, size_t n) {
	static const field stmts = {.id = 2, .type = MESSAGE};
	while (n-- > 0)
		if (!value(t, &stmts, &statements[n]))
			return 0;
	return 1;
}
