package pgcrypto

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"strconv"
	"strings"

	"golang.org/x/crypto/blowfish" //lint:ignore SA1019 bcrypt is made of it

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// cryptDigits are those of crypt(3), the least significant first.
const cryptDigits = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// bcryptDigits are base64 with an alphabet of its own.
var bcryptDigits = base64.NewEncoding("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").WithPadding(base64.NoPadding)

const (
	bcryptPrefix = "$2a$"
	md5Prefix    = "$1$"

	bcryptCost, leastCost, mostCost = 6, 4, 31
	bcryptSalt                      = 16
	md5Salt                         = 8 // digits
)

func passwords(t function.Table) {
	t["pg_crypt"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		hash, err := crypt(c, args[0].Bytes(i), args[1].String(i))
		out.SetString(i, hash)
		return err
	})
	salt := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		rounds := int32(0)
		if len(args) > 1 {
			rounds = loop.At[int32](args[1], i)
		}
		s, err := newSalt(c, args[0].String(i), rounds)
		out.SetString(i, s)
		return err
	})
	t["pg_gen_salt"], t["pg_gen_salt_rounds"] = salt, salt
}

// newSalt is what crypt takes as its second argument for a new password; 0 rounds are the usual ones.
func newSalt(c *function.Call, kind string, rounds int32) (string, error) {
	wrong := func(what string) (string, error) {
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "gen_salt: %s", what)
	}
	if err := checkBuiltinCrypto(c); err != nil {
		return "", err
	}
	switch kind = strings.ToLower(kind); kind {
	case "sha256crypt", "sha512crypt":
		if rounds = cmp.Or(rounds, shaRounds); rounds < minSHARounds || rounds > maxSHARounds {
			return wrong("Incorrect number of rounds")
		}
		prefix := sha256Prefix
		if kind == "sha512crypt" {
			prefix = sha512Prefix
		}
		return prefix + roundsOption + strconv.Itoa(int(rounds)) + "$" + digits(c, shaSalt), nil
	case "bf":
		rounds = cmp.Or(rounds, bcryptCost)
		if rounds < leastCost || rounds > mostCost {
			return wrong("Incorrect number of rounds")
		}
		b := make([]byte, bcryptSalt)
		c.Env.Random.Bytes(b)
		return bcryptPrefix + string('0'+rune(rounds/10)) + strconv.Itoa(int(rounds%10)) + "$" + bcryptDigits.EncodeToString(b), nil
	case "md5":
		if rounds != 0 && rounds != 1000 {
			return wrong("Incorrect number of rounds")
		}
		return md5Prefix + digits(c, md5Salt), nil
	case "des":
		if rounds != 0 && rounds != desTimes {
			return wrong("Incorrect number of rounds")
		}
		return digits(c, 2), nil
	case "xdes":
		rounds = cmp.Or(rounds, xdesTimes)
		if rounds < 0 || rounds > mostDESTimes || rounds%2 == 0 {
			return wrong("Incorrect number of rounds")
		}
		setting := []byte{'_'}
		for range 4 {
			setting = append(setting, cryptDigits[rounds&63])
			rounds >>= 6
		}
		return string(setting) + digits(c, 4), nil
	}
	return wrong("Unknown salt algorithm")
}

// digits are n random ones.
func digits(c *function.Call, n int) string {
	b := make([]byte, n)
	c.Env.Random.Bytes(b)
	for i := range b {
		b[i] = cryptDigits[b[i]%64]
	}
	return string(b)
}

// crypt hashes a password as a salt, or the hash of another one, says.
func crypt(c *function.Call, password []byte, salt string) (string, error) {
	if err := checkBuiltinCrypto(c); err != nil {
		return "", err
	}
	switch {
	case strings.HasPrefix(salt, sha256Prefix), strings.HasPrefix(salt, sha512Prefix):
		return shaCrypt(c, password, salt)
	case strings.HasPrefix(salt, bcryptPrefix):
		return bcrypt(c, password, salt)
	case strings.HasPrefix(salt, md5Prefix):
		salt, _, _ = strings.Cut(salt[len(md5Prefix):], "$")
		return md5Crypt(password, salt[:min(len(salt), md5Salt)]), nil
	case strings.HasPrefix(salt, "$2$"):
		return "", cryptFailed()
	case strings.HasPrefix(salt, "$2x$"):
		return "", pgerr.Unsupported("crypt with a $2x$ salt")
	}
	return desCrypt(c, password, salt)
}

func cryptFailed() error {
	return pgerr.New(pgerr.ExternalRoutineInvocationException, "crypt(3) returned NULL")
}

// bcrypt is Provos and Mazières, A Future-Adaptable Password Scheme (1999): the key is set up with the salt, then
// as often as the cost says with the password and the salt in turn.
func bcrypt(c *function.Call, password []byte, setting string) (string, error) {
	const head = len("$2a$06$")
	invalid := pgerr.New(pgerr.InvalidParameterValue, "invalid salt")
	end := head + bcryptDigits.EncodedLen(bcryptSalt)
	if len(setting) < end || setting[head-1] != '$' {
		return "", invalid
	}
	cost, err := strconv.ParseUint(setting[head-3:head-1], 10, 8)
	if err != nil || cost < leastCost || cost > mostCost {
		return "", invalid
	}
	salt, err := bcryptDigits.DecodeString(setting[head:end])
	if err != nil {
		return "", invalid
	}
	key := append(bytes.Clone(password), 0)
	cipher, err := blowfish.NewSaltedCipher(key, salt)
	if err != nil {
		return "", err
	}
	for i := range uint64(1) << cost {
		if i%64 == 0 {
			if err := c.Env.Interrupt(); err != nil {
				return "", err
			}
		}
		blowfish.ExpandKey(key, cipher)
		blowfish.ExpandKey(salt, cipher)
	}
	text := []byte("OrpheanBeholderScryDoubt")
	for at := 0; at < len(text); at += blowfish.BlockSize {
		for range 64 {
			cipher.Encrypt(text[at:], text[at:])
		}
	}
	return setting[:head] + bcryptDigits.EncodeToString(salt) + bcryptDigits.EncodeToString(text[:len(text)-1]), nil
}

// md5Crypt is the hash of FreeBSD's crypt(3) by Poul-Henning Kamp (1994).
func md5Crypt(password []byte, salt string) string {
	sum := func(parts ...[]byte) []byte {
		s := md5.Sum(bytes.Join(parts, nil))
		return s[:]
	}
	inner := sum(password, []byte(salt), password)
	start := [][]byte{password, []byte(md5Prefix), []byte(salt)}
	for n := len(password); n > 0; n -= md5.Size {
		start = append(start, inner[:min(n, md5.Size)])
	}
	for n := len(password); n > 0; n >>= 1 {
		if n&1 != 0 {
			start = append(start, []byte{0})
		} else {
			start = append(start, password[:1])
		}
	}
	hash := sum(start...)
	for i := range 1000 {
		var parts [][]byte
		put := func(own bool) {
			if own {
				parts = append(parts, password)
			} else {
				parts = append(parts, hash)
			}
		}
		put(i%2 != 0)
		if i%3 != 0 {
			parts = append(parts, []byte(salt))
		}
		if i%7 != 0 {
			parts = append(parts, password)
		}
		put(i%2 == 0)
		hash = sum(parts...)
	}
	out := []byte(md5Prefix + salt + "$")
	for _, group := range [][3]int{{0, 6, 12}, {1, 7, 13}, {2, 8, 14}, {3, 9, 15}, {4, 10, 5}, {-1, -1, 11}} {
		bits, digits := 0, 4
		for _, at := range group {
			if bits <<= 8; at >= 0 {
				bits |= int(hash[at])
			} else {
				digits = 2
			}
		}
		for range digits {
			out = append(out, cryptDigits[bits&63])
			bits >>= 6
		}
	}
	return string(out)
}
