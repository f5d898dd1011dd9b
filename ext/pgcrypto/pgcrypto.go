// Package pgcrypto is the extension pgcrypto: digests, password hashes, ciphers and OpenPGP.
package pgcrypto

import (
	"embed"

	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	t := function.Table{"pg_random_uuid": function.Row(randomUUID)}
	digests(t)
	passwords(t)
	ciphers(t)
	armors(t)
	pgp(t)
	ext.Register(ext.Extension{Name: "pgcrypto", Files: files, Functions: t})
}

// randomUUID returns a version 4 UUID.
func randomUUID(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
	var u [16]byte
	c.Env.Random.Bytes(u[:])
	u[6], u[8] = u[6]&0x0f|0x40, u[8]&0x3f|0x80
	out.SetBytes(i, u[:])
	return nil
}
