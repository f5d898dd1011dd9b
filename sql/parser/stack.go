package parser

/*
#include <stdlib.h>
#include "parse.h"

// parse takes a Go string, and frees its copy.
static result parse(_GoString_ sql, request r, int deep) {
	size_t n = _GoStringLen(sql);
	char *text = malloc(n + 1);
	if (text == NULL)
		return (result){NO_MEMORY};
	if (n > 0)
		__builtin_memcpy(text, _GoStringPtr(sql), n);
	text[n] = 0;
	r.text = text;
	result out = deep ? parse_on_new_thread(r) : parse_here(r);
	free(text);
	return out;
}
*/
import "C"

import (
	"bytes"
	"strings"
	"unsafe"

	raw "github.com/pganalyze/pg_query_go/v6/parser"

	"datapunk/internal/pgerr"
)

// The library recurses for each level of a tree, and a level takes up to levelBytes of the C stack. A text with more than
// shallow levels is parsed on a thread whose stack has room for maxLevels.
const (
	levelBytes = 2048
	shallow    = 500
	maxLevels  = 16_000
)

// unguardedBytes is the stack for each byte of a text that the library's equal and exprLocation may take. They do not allocate, so
// parse.c cannot watch them. But their frames are small, and a level needs at least two bytes other than spaces.
const unguardedBytes = 128

// encodedTree parses a text on a large enough stack. An estimate of its depth rejects what is clearly too deep, and selects the
// first stack to try. The estimate may be too low, so parse.c also monitors the stack.
func encodedTree(sql string) ([]byte, error) {
	n := levels(sql)
	if n > maxLevels {
		return nil, pgerr.TooDeep()
	}
	request := C.request{guarded: shallow * levelBytes, unguarded: C.size_t(unguardedBytes * (len(sql) - strings.Count(sql, " ")))}
	sql, marked := strings.CutPrefix(sql, allKeywordsMark)
	if marked {
		request.all_keywords = 1
	}
	if n <= shallow {
		r := C.parse(sql, request, 0)
		if tree, err := takeResult(r); r.outcome != C.TOO_DEEP {
			return tree, err
		}
	}
	request.guarded = maxLevels * levelBytes
	return takeResult(C.parse(sql, request, 1))
}

// takeResult copies a result and frees it.
func takeResult(r C.result) ([]byte, error) {
	defer C.free(r.memory)
	switch r.outcome {
	case C.PARSED:
		return bytes.Clone(unsafe.Slice((*byte)(r.tree), r.length)), nil
	case C.REJECTED:
		return nil, &raw.Error{Message: C.GoString(r.message), Filename: C.GoString(r.file), Funcname: C.GoString(r.function),
			Lineno: int(r.line), Cursorpos: int(r.position)}
	case C.TOO_DEEP:
		return nil, pgerr.TooDeep()
	}
	return nil, pgerr.New(pgerr.OutOfMemory, "out of memory").WithDetail("Failed while parsing the statement.")
}
