package procedure

import (
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// usage charges the variables of a frame, and the rows that its loops have fetched, to the session's memory account.
//
// Assignments only add to an upper bound of the growth. The frame is measured when that reaches recountBytes, so a
// function with short values never opens an account.
type usage struct {
	unchecked int             // the bytes assigned to variables since the frame's memory was last measured
	fetched   []*vector.Batch // prefetched rows of the active loops
	space     *spill.Space    // nil until the frame first exceeds recountBytes
	memory    *spill.Memory
}

const (
	recountBytes = 64 << 10
	elementBytes = 16 // size of an array element, excluding string data
)

// account charges the frame's variables to the session's memory account, if they may have grown noticeably since the
// last time. It returns an error if that exceeds the memory limit.
func (f *frame) account() error {
	if f.usage.unchecked < recountBytes {
		return nil
	}
	return f.recount()
}

func (f *frame) recount() error {
	u, size := &f.usage, int64(0)
	u.unchecked = 0
	for _, b := range u.fetched {
		size += spill.Size(b)
	}
	for i := range f.vars {
		size += int64(f.vars[i].size())
	}
	if u.memory == nil {
		if size < recountBytes {
			return nil
		}
		u.space = f.newSpace()
		u.memory = u.space.Sorting()
	}
	err := u.memory.Hold(size)
	if err != nil && f.active > 1 {
		return pgerr.TooDeep().WithDetail("The variables of %d nested calls do not fit into memory.", f.active)
	}
	return err
}

// size returns the memory that a variable owns.
func (v *variable) size() int {
	n := v.expanded.size() + heapBytes(v.other)
	if v.own == nil { // otherwise the value is borrowed
		n += heapBytes(v.now)
	}
	if r := v.row; r != nil {
		for _, field := range r.fields {
			n += heapBytes(field)
		}
		for _, a := range r.expanded {
			n += a.size()
		}
	}
	return n
}

func (a *expandedArray) size() int {
	if a == nil || a.array == nil {
		return 0
	}
	return int(spill.Size(&vector.Batch{Cols: []*vector.Vector{a.array.Elems}}))
}

func heapBytes(v *vector.Vector) int {
	if v == nil {
		return 0
	}
	return v.HeapBytes()
}

// release closes the memory account of a frame that held large values, and frees them. It also drops the compiled
// expressions, which point to those values and may hold results that are just as large.
func (f *frame) release() {
	f.usage.space.Close()
	f.usage, f.result, f.fetching, f.first = usage{}, value{}, fetching{}, intoRow{}
	f.newVariables()
	for _, p := range f.exprs {
		if p == nil {
			continue
		}
		if p.idle, p.unboxed = nil, nil; p.change != nil {
			p.change.idle = nil
		}
	}
	clear(f.casts)
}
