package extension

import (
	"crypto/md5"
	"crypto/sha1"
	"encoding/binary"
	"slices"

	"datapunk/sql/function"
	"datapunk/types/vector"
)

// Namespaces of RFC 4122, appendix C: alike but for one byte.
func namespace(which byte) []byte {
	return []byte{0x6b, 0xa7, 0xb8, which, 0x9d, 0xad, 0x11, 0xd1, 0x80, 0xb4, 0x00, 0xc0, 0x4f, 0xd4, 0x30, 0xc8}
}

func uuids(t function.Table) {
	for name, value := range map[string][]byte{"uuid_nil": make([]byte, 16), "uuid_ns_dns": namespace(0x10), "uuid_ns_url": namespace(0x11),
		"uuid_ns_oid": namespace(0x12), "uuid_ns_x500": namespace(0x14)} {
		t[name] = function.Row(func(_ *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
			out.SetBytes(i, value)
			return nil
		})
	}
	named := func(version byte, hash func([]byte) []byte) function.Impl {
		return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			out.SetBytes(i, stamped(hash(slices.Concat(args[0].Bytes(i), args[1].Bytes(i))), version))
			return nil
		})
	}
	t["uuid_generate_v3"] = named(3, func(b []byte) []byte { s := md5.Sum(b); return s[:] })
	t["uuid_generate_v5"] = named(5, func(b []byte) []byte { s := sha1.Sum(b); return s[:] })
	random := function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		var u [16]byte
		c.Env.Random.Bytes(u[:])
		out.SetBytes(i, stamped(u[:], 4))
		return nil
	})
	t["uuid_generate_v4"] = random
	// The node is a random one, also for v1: the machine's address is nobody's business.
	timed := function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		const (
			epoch = 131659776000000000 // 2000-01-01 since 1582-10-15, in 100 ns
			group = 0x01               // a multicast address, which no machine has
		)
		var u [16]byte
		c.Env.Random.Bytes(u[6:])
		ticks := uint64(epoch + c.Env.Clock.Now()*10 + int64(u[6]%10))
		binary.BigEndian.PutUint32(u[:], uint32(ticks))
		binary.BigEndian.PutUint16(u[4:], uint16(ticks>>32))
		binary.BigEndian.PutUint16(u[6:], uint16(ticks>>48))
		u[10] |= group
		out.SetBytes(i, stamped(u[:], 1))
		return nil
	})
	t["uuid_generate_v1"], t["uuid_generate_v1mc"] = timed, timed
}

// stamped makes an UUID of a version from 16 bytes or more.
func stamped(b []byte, version byte) []byte {
	b[6], b[8] = b[6]&0x0f|version<<4, b[8]&0x3f|0x80
	return b[:16]
}
