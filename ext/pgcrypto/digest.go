package pgcrypto

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

var hashes = map[string]func() hash.Hash{"md5": md5.New, "sha1": sha1.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New}

// mostRandom is how many bytes gen_random_bytes gives at once.
const mostRandom = 1024

func digests(t function.Table) {
	find := func(name string) (func() hash.Hash, error) {
		if h := hashes[strings.ToLower(name)]; h != nil {
			return h, nil
		}
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "Cannot use \"%s\": No such hash algorithm", strings.ToLower(name))
	}
	t["pg_digest"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		h, err := find(string(args[1].Bytes(i)))
		if err != nil {
			return err
		}
		sum := h()
		sum.Write(args[0].Bytes(i))
		out.SetBytes(i, sum.Sum(nil))
		return nil
	})
	t["pg_hmac"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		h, err := find(string(args[2].Bytes(i)))
		if err != nil {
			return err
		}
		sum := hmac.New(h, args[1].Bytes(i))
		sum.Write(args[0].Bytes(i))
		out.SetBytes(i, sum.Sum(nil))
		return nil
	})
	t["pg_random_bytes"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		n := vector.Of[int32](args[0])[args[0].Index(i)]
		if n < 1 || n > mostRandom {
			return pgerr.New(pgerr.ExternalRoutineInvocationException, "Length not in range")
		}
		b := make([]byte, n)
		c.Env.Random.Bytes(b)
		out.SetBytes(i, b)
		return nil
	})
}
