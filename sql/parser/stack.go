package parser

/*
#include <stddef.h>
#include <stdint.h>
int onStack(uintptr_t call, size_t bytes);
*/
import "C"

import (
	"runtime/cgo"
	"syscall"

	raw "github.com/pganalyze/pg_query_go/v6/parser"

	"datapunk/internal/pgerr"
)

// The library's functions call themselves for each level of a tree, and a level takes up to levelBytes of the C
// stack. Threads have 8 MB of it, or 2 where the system sets no limit, so texts of more levels than shallow are
// parsed on a thread whose stack has room for maxLevels. Memory is taken for those levels only that a text has.
const (
	levelBytes = 2048
	shallow    = 500
	maxLevels  = 16_000
)

// encodedTree parses a text, on a stack that is large enough for it. The count of its levels refuses what is plainly too deep,
// and says which stack to try first. It may be too low: a parsing that uses up its stack gives no bytes (guard.c).
func encodedTree(sql string) ([]byte, error) {
	switch n := levels(sql); {
	case n > maxLevels:
		return nil, pgerr.TooDeep()
	case n <= shallow:
		if tree, err := raw.ParseToProtobuf(sql); len(tree) > 0 || err != nil {
			return tree, err
		}
	}
	tree, err := parseDeep(sql)
	if len(tree) == 0 && err == nil {
		return nil, pgerr.TooDeep()
	}
	return tree, err
}

// parsing is a text on its way to another thread, and what became of it.
type parsing struct {
	sql  string
	tree []byte
	err  error
}

// parseDeep parses a text on a thread with a large stack.
func parseDeep(sql string) ([]byte, error) {
	p := &parsing{sql: sql}
	handle := cgo.NewHandle(p)
	defer handle.Delete()
	if errno := C.onStack(C.uintptr_t(handle), maxLevels*levelBytes); errno != 0 {
		return nil, pgerr.New(pgerr.OutOfMemory, "out of memory").WithDetail("No thread can parse the statement: %s.", syscall.Errno(errno))
	}
	return p.tree, p.err
}

//export parseOnStack
func parseOnStack(call C.uintptr_t) {
	p := cgo.Handle(call).Value().(*parsing)
	p.tree, p.err = raw.ParseToProtobuf(p.sql)
}
