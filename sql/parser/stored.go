package parser

import (
	"sync"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/internal/invariant"
	"datapunk/internal/pgerr"
)

// The database stores SQL as text: defaults, checks, views, policies, bodies of functions. Statements that use them bind
// that text each time, over and over, so that its tree is kept.

// mostStored limits the cache of stored texts' trees, in bytes of text. A tree is about thirty times as large.
const mostStored = 512 << 10

// trees caches recently used trees in two generations. When the young generation is full it becomes the old one, and old
// entries that were not used since are dropped.
var trees struct {
	sync.RWMutex
	young, old map[string][]Statement
	size       int // of the young texts
}

// Stored parses a stored text. The tree is cached and shared, so it must not be changed.
func Stored(text string) ([]Statement, error) {
	trees.RLock()
	list, ok := trees.young[text]
	if !ok {
		list = trees.old[text]
	}
	trees.RUnlock()
	if list == nil {
		var err error
		if list, err = Parse(text); err != nil || len(text) > mostStored/4 {
			return list, err
		}
	} else if invariant.Enabled {
		unchanged(text, list)
	}
	if !ok {
		trees.Lock()
		if trees.size += len(text); trees.young == nil || trees.size > mostStored {
			trees.young, trees.old, trees.size = map[string][]Statement{}, trees.young, len(text)
		}
		trees.young[text] = list
		trees.Unlock()
	}
	return list, nil
}

// unchanged asserts that a cached tree has not been modified.
func unchanged(text string, list []Statement) {
	fresh, err := Parse(text)
	invariant.Check(err == nil && len(fresh) == len(list), "a stored text parses in two ways")
	for i := range fresh {
		invariant.Check(proto.Equal(fresh[i].Node, list[i].Node), "the tree of a stored text was changed: "+text)
	}
}

// StoredExpr parses one expression that is stored; its tree is not to be changed either.
func StoredExpr(text string) (*pg.Node, error) {
	return expression(text, Stored)
}

// StoredExprs parses several, with commas between them.
func StoredExprs(text string) ([]*pg.Node, error) {
	return expressions(text, Stored)
}

// ParseExpr parses one expression.
func ParseExpr(text string) (*pg.Node, error) {
	return expression(text, Parse)
}

func expression(text string, parse func(string) ([]Statement, error)) (*pg.Node, error) {
	list, err := expressions(text, parse)
	if err == nil && len(list) != 1 {
		return nil, pgerr.Internal("not one expression: %s", text)
	} else if err != nil {
		return nil, err
	}
	return list[0], nil
}

func expressions(text string, parse func(string) ([]Statement, error)) ([]*pg.Node, error) {
	statements, err := parse("SELECT " + text)
	if err != nil {
		return nil, err
	}
	if len(statements) == 1 {
		if s := statements[0].Node.GetSelectStmt(); s != nil && len(s.FromClause) == 0 {
			list := make([]*pg.Node, len(s.TargetList))
			for i, t := range s.TargetList {
				list[i] = t.GetResTarget().GetVal()
			}
			return list, nil
		}
	}
	return nil, pgerr.Internal("no expression: %s", text)
}
