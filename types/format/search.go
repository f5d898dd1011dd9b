package format

import (
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

// parseSearch reads a tsvector or a tsquery.
func parseSearch(ctx *Context, t *types.Type, text string, out *vector.Vector, i int) error {
	if err := CheckText(text); err != nil {
		return err
	}
	if t.OID == types.OIDTsvector {
		d, err := textsearch.Parse(text)
		return setDocument(d, err, out, i)
	}
	q, notice, err := textsearch.ParseQuery(text)
	ctx.SendNotice(notice)
	if err != nil {
		return err
	}
	out.SetBytes(i, q.Encode())
	return nil
}

// SendNotice sends a notice to the client. The notice and c may be nil.
func (c *Context) SendNotice(notice *pgerr.Error) {
	if notice != nil && c != nil && c.Notice != nil {
		c.Notice(notice)
	}
}

func setDocument(d textsearch.Document, err error, out *vector.Vector, i int) error {
	if err != nil {
		return err
	}
	b, err := d.Encode()
	if err == nil {
		out.SetBytes(i, b)
	}
	return err
}

func parseBinarySearch(t *types.Type, wire string, out *vector.Vector, i int) error {
	if t.OID == types.OIDTsvector {
		d, err := textsearch.ReadDocument(wire)
		for _, l := range d {
			if err == nil {
				err = CheckText(l.Word)
			}
		}
		return setDocument(d, err, out, i)
	}
	q, err := textsearch.ReadQuery(wire)
	for _, word := range q.Words() {
		if err == nil {
			err = CheckText(word)
		}
	}
	if err != nil {
		return err
	}
	out.SetBytes(i, q.Encode())
	return nil
}
