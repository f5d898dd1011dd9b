package dml

import (
	"encoding/binary"
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// chore is something that is done for rows at the end of the statement or transaction. It leaves the session a note for each:
// some bytes of its own, and the values that it needs.
type chore struct {
	env   *op.Env
	on    op.Constraint
	name  op.InternalTrigger
	run   func(head []byte, vals []*vector.Vector) error
	duty  *op.Duty
	types []*types.Type // of the values in the duty's notes
	note  []byte
}

// put leaves a note of head, and of row i of cols.
func (c *chore) put(head []byte, cols []*vector.Vector, i int) error {
	if c.duty == nil || !slices.EqualFunc(c.types, cols, func(t *types.Type, v *vector.Vector) bool { return t == v.Type }) {
		list := make([]*types.Type, len(cols))
		for k, v := range cols {
			list[k] = v.Type
		}
		c.types, c.duty = list, &op.Duty{Constraint: c.on, Internal: c.name, Env: c.env, Run: func(note []byte) error { return c.do(list, note) }}
	}
	c.note = appendBytes(c.note[:0], head)
	for _, v := range cols {
		if v.Null(i) {
			c.note = append(c.note, 0)
		} else {
			c.note = vector.AppendDatum(append(c.note, 1), v, i)
		}
	}
	return c.env.Session.Deferred(c.duty, c.note)
}

// do reads a note, and runs the chore for it.
func (c *chore) do(list []*types.Type, note []byte) error {
	head, note := cutBytes(note)
	vals, all := make([]*vector.Vector, len(list)), make([]vector.Vector, len(list))
	for k, t := range list {
		v, there := &all[k], note[0] != 0
		v.Init(t, 1)
		if note = note[1:]; !there {
			v = vector.NullConst(t)
		} else if note, there = v.DecodeDatum(0, note); !there {
			return pgerr.Internal("a note of a constraint or trigger is cut short")
		}
		vals[k], v.Const = v, true
	}
	return c.run(head, vals)
}

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func cutBytes(src []byte) (b, rest []byte) {
	size, n := binary.Uvarint(src)
	end := n + int(size)
	return src[n:end:end], src[end:]
}

// entryCheck names the chore that checks entries of a deferrable constraint's index. Doubtful ones have met another row
// already: until they are checked, the table may not be altered.
type entryCheck struct {
	index    types.OID
	doubtful bool
}

// checkLater has an entry checked at the end of the statement or transaction, with row i of its keys.
func (w *Writer) checkLater(x *table.Index, doubtful bool, e index.Entry, keys []*vector.Vector, i int) error {
	name := entryCheck{x.Desc.OID, doubtful}
	c := w.entryChecks[name]
	if c == nil {
		c = &chore{env: w.env, on: op.Constraint{OID: x.Later.OID, Deferrable: true, Deferred: x.Later.Deferred}}
		c.name = op.InternalTrigger{Table: w.Table.Desc, Constraint: x.Later.Name, OID: x.Later.OID}
		c.run = func(head []byte, vals []*vector.Vector) error {
			e := index.Entry{Bare: int(binary.LittleEndian.Uint32(head))}
			if e.Key, e.Value = cutBytes(head[4:]); x.Excludes != nil {
				return w.apart(x, doubtful, e, vals)
			}
			return w.alone(x, e, vals)
		}
		if doubtful {
			c.on.Table = w.Table.Desc.OID
		}
		if w.entryChecks == nil {
			w.entryChecks = map[entryCheck]*chore{}
		}
		w.entryChecks[name] = c
	}
	return c.put(append(appendBytes(binary.LittleEndian.AppendUint32(nil, uint32(e.Bare)), e.Key), e.Value...), keys, i)
}
