// Package bitmap finds rows by roaring bitmaps: one for each value that a column has in a segment (index/column), whose 65,536
// rows are one container. Conditions on such columns are tested once for each value; AND, OR and counting are then done on bitmaps.
//
// An index of this kind has no entries, so that writers pay nothing for it. Its bitmaps are made of a segment when they are first
// asked for, and are kept with the segment's columns in memory. Rows that have changed since the segment was made are tested one by one.
package bitmap

import (
	"datapunk/index"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Kind is the package's index.Kind.
type Kind struct{}

// Ability is that of index.Kind.
func (Kind) Ability() index.Ability { return index.Ability{Several: true, Columnar: true} }

// Supports is that of index.Kind.
func (Kind) Supports(k index.Key) error { return keycodec.Supported(k.Type) }

// First is that of index.Finder.
func (Kind) First([]index.Key) int { return -1 }

// Answers is that of index.Finder: there are no entries to be searched.
func (Kind) Answers(index.Key, int, *types.Type, *vector.Vector) index.Answer { return index.Answer{} }

// Nears is that of index.Finder.
func (Kind) Nears(index.Key, *types.Type) bool { return false }

// Open is that of index.Kind.
func (Kind) Open(index.Def) index.Index { return empty{} }

type empty struct{}

func (empty) Entry(index.Entry, []*vector.Vector, []*vector.Vector, int, []byte) index.Entry {
	return index.Entry{}
}

func (empty) Place(int) index.Place { return index.Nowhere }
