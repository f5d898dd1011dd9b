package transfer

import (
	"io"

	"datapunk/server/client"
	"datapunk/types/charset"
)

// decoded gives a COPY's data in UTF8.
type decoded struct {
	client.CopySource
	set  *charset.Set
	rest []byte // of a character that goes on in the next piece
}

func (d *decoded) Next() ([]byte, error) {
	piece, err := d.CopySource.Next()
	if err != nil && (err != io.EOF || len(d.rest) == 0) {
		return nil, err
	}
	d.rest = append(d.rest, piece...)
	n := len(d.rest)
	if err == nil {
		n = d.set.Whole(d.rest)
	}
	out, err := d.set.Decode(d.rest[:n])
	d.rest = append([]byte(nil), d.rest[n:]...)
	return out, err
}
