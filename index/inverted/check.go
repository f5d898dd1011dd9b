package inverted

import (
	"bytes"
	"context"

	"datapunk/index"
	"datapunk/kv"
	"datapunk/types/vector"
)

// Checker compares an index with the rows of its table, in one view.
type Checker struct {
	*contents
	blockReader
	view    kv.View
	pending map[string][]byte
	opened  []*segmentReader
}

// NewChecker returns a Checker, which is valid as long as the view.
func (x *Lists) NewChecker(ctx context.Context, view kv.View) (*Checker, error) {
	contents, err := x.readContents(ctx, &index.Reading{Open: view.Scan, Get: view.Get})
	if err != nil {
		return nil, err
	}
	c := &Checker{contents: contents, blockReader: blockReader{x: x, ctx: ctx, get: view.Get}, view: view, pending: map[string][]byte{}}
	for _, a := range c.added {
		c.pending[string(a.row)] = a.terms
	}
	for _, s := range c.segments {
		c.opened = append(c.opened, c.open(s))
	}
	return c, nil
}

// Holds reports whether the index has all terms of a row's entry, and returns their number.
func (c *Checker) Holds(e index.Entry) (correct bool, count int, err error) {
	row, encoded, _ := index.RowKeyOf(e.Value)
	terms, err := splitTerms(nil, encoded)
	if err != nil || len(terms) == 0 {
		return true, 0, err
	}
	correct, err = c.holds(row, encoded, terms)
	return correct, len(terms), err
}

func (c *Checker) holds(row, encoded []byte, terms [][]byte) (bool, error) {
	if stored, found := c.pending[string(row)]; found {
		return bytes.Equal(stored, encoded), nil
	}
	if c.direct {
		if found, err := c.x.isDirect(c.ctx, c.get, row, encoded); found || err != nil {
			for i := 1; i < len(terms) && found && err == nil; i++ {
				_, found, err = c.get(c.ctx, c.x.appendDirectKey(nil, terms[i], row))
			}
			return found, err
		}
	}
	if removed, err := c.x.isRemoved(c.ctx, c.get, c.contents, row, 0); removed || err != nil {
		return false, err
	}
	for _, s := range c.opened {
		ordinal, found := s.find(row)
		var buffer []int32
		for i := 0; i < len(terms) && found; i++ {
			list := termRanks{segmentScan: segmentScan{segmentReader: s}, term: terms[i], buffer: buffer}
			found, buffer = list.seek(int32(ordinal)) == int32(ordinal), list.buffer
		}
		if found {
			return true, c.err
		}
	}
	return false, c.err
}

// Count returns the number of pairs of a term and a row in the index.
func (c *Checker) Count() (count int, err error) {
	var terms [][]byte
	for _, a := range c.added {
		if terms, err = splitTerms(terms[:0], a.terms); err != nil {
			return 0, err
		}
		count += len(terms)
	}
	for _, s := range c.opened {
		count += c.countLive(s)
	}
	scan := c.view.Scan(c.x.span(tagDirect), kv.ScanOptions{KeysOnly: true})
	defer scan.Close()
	for batch := new(kv.Batch); c.err == nil; count += batch.Len() {
		if c.fail(scan.Next(c.ctx, batch, vector.Size)); batch.Len() == 0 {
			break
		}
	}
	return count, c.err
}

func (c *Checker) countLive(s *segmentReader) (count int) {
	live := make([]bool, s.rows)
	for i := 0; i < s.rows && c.err == nil; i++ {
		removed, err := c.x.isRemoved(c.ctx, c.get, c.contents, s.rowKey(i), 0)
		c.fail(err)
		live[i] = !removed && !s.isDeleted(i)
	}
	var chunk []int32
	for p := (position{}); s.termAt(p) != nil; p = s.postings.after(p) {
		chunk = s.appendChunk(chunk[:0], p)
		for _, ordinal := range chunk {
			if live[ordinal] {
				count++
			}
		}
	}
	return count
}
