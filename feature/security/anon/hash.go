package anon

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"hash"
	"math/rand/v2"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

var algorithms = map[string]func() hash.Hash{"md5": md5.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New}

func digest(value, salt, algorithm string) (string, error) {
	if algorithms[algorithm] == nil {
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "unknown hash algorithm \"%s\"", algorithm)
	}
	h := algorithms[algorithm]()
	h.Write([]byte(value + salt))
	return hex.EncodeToString(h.Sum(nil)), nil
}

func saltedHash(c *function.Call, value string) (string, error) {
	return digest(value, c.Env.Settings.Setting(saltSetting), c.Env.Settings.Setting(algorithmSetting))
}

// unpredictable returns a generator that setseed does not affect: a reader who knows the noise could subtract it.
func unpredictable(c *function.Call) *rand.Rand {
	var seed [32]byte
	c.Env.Random.Bytes(seed[:])
	return rand.New(rand.NewChaCha8(seed))
}

func random(c *function.Call) (float64, error) { return unpredictable(c).Float64(), nil }

func fake(c *function.Call, kind string) (string, error) { return generate(unpredictable(c), kind) }

// pseudo returns the fake value that a seed and a salt determine.
func pseudo(kind, seed, salt string) (string, error) {
	mac := hmac.New(sha256.New, []byte(salt))
	mac.Write([]byte(kind + "\x00" + seed))
	return generate(rand.New(rand.NewChaCha8([32]byte(mac.Sum(nil)))), kind)
}

func pseudoSalted(c *function.Call, kind, seed string) (string, error) {
	return pseudo(kind, seed, c.Env.Settings.Setting(saltSetting))
}
