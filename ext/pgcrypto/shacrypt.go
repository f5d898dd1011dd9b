package pgcrypto

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

const (
	sha256Prefix, sha512Prefix = "$5$", "$6$"
	roundsOption               = "rounds="

	shaRounds, minSHARounds, maxSHARounds = 5000, 1000, 999_999_999
	shaSalt                               = 16 // digits
)

// shaCrypt implements Ulrich Drepper's "Unix crypt using SHA-256 and SHA-512". setting is $5$ or $6$, optionally rounds=N$, and a salt.
func shaCrypt(c *function.Call, password []byte, setting string) (string, error) {
	head, salt, rounds := setting[:len(sha256Prefix)], setting[len(sha256Prefix):], shaRounds
	h := sha256.New()
	if head == sha512Prefix {
		h = sha512.New()
	}
	if option, ok := strings.CutPrefix(salt, roundsOption); ok {
		number, rest, found := strings.Cut(option, "$")
		n, err := strconv.ParseInt(number, 10, 32)
		if !found || err != nil && number != "" {
			return "", pgerr.New(pgerr.SyntaxError, "could not parse salt options")
		}
		rounds = limitRounds(c, int(n))
		head, salt = head+roundsOption+strconv.Itoa(rounds)+"$", rest
	}
	switch {
	case strings.Contains(salt, sha256Prefix), strings.Contains(salt, sha512Prefix):
		return "", pgerr.New(pgerr.InternalError, "bogus magic byte found in salt string")
	case strings.Contains(salt, roundsOption):
		return "", pgerr.New(pgerr.InternalError, "invalid rounds option specified in salt string")
	}
	end := 0
	for i, r := range salt {
		if i >= shaSalt || r == '$' && i > 0 {
			break
		} else if !strings.ContainsRune(cryptDigits, r) {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid character in salt string: \"%c\"", r)
		}
		end = i + 1
	}
	digest, err := shaDigest(h, password, []byte(salt[:end]), rounds, c.Env.Interrupt)
	if err != nil {
		return "", err
	}
	return head + salt[:end] + "$" + encodeSHADigest(digest), nil
}

// limitRounds returns the nearest supported number of rounds, with a notice if that is another one.
func limitRounds(c *function.Call, n int) int {
	limited := min(max(n, minSHARounds), maxSHARounds)
	if limited != n {
		how := "is below supported value"
		if n > limited {
			how = "exceeds maximum supported value"
		}
		notice := pgerr.Newf(pgerr.NumericValueOutOfRange, "rounds=%d %s (%d), using %d instead", n, how, limited, limited)
		notice.Severity = "NOTICE"
		c.Env.Format.SendNotice(notice)
	}
	return limited
}

func shaDigest(h hash.Hash, password, salt []byte, rounds int, interrupt func() error) ([]byte, error) {
	sum := func(parts ...[]byte) []byte {
		h.Reset()
		for _, part := range parts {
			h.Write(part)
		}
		return h.Sum(nil)
	}
	stretch := func(digest []byte, n int) []byte { return bytes.Repeat(digest, n/len(digest)+1)[:n] }

	alternate := sum(password, salt, password)
	parts := [][]byte{password, salt, stretch(alternate, len(password))}
	for n := len(password); n > 0; n >>= 1 {
		if n&1 != 0 {
			parts = append(parts, alternate)
		} else {
			parts = append(parts, password)
		}
	}
	digest := sum(parts...)
	h.Reset()
	for range password { // quadratic
		if err := interrupt(); err != nil {
			return nil, err
		}
		h.Write(password)
	}
	p := stretch(h.Sum(nil), len(password))
	s := stretch(sum(bytes.Repeat(salt, 16+int(digest[0]))), len(salt))
	for i := range rounds {
		if err := interrupt(); err != nil {
			return nil, err
		}
		round := [4][]byte{0: digest, 3: p}
		if i%2 != 0 {
			round[0], round[3] = p, digest
		}
		if i%3 != 0 {
			round[1] = s
		}
		if i%7 != 0 {
			round[2] = p
		}
		digest = sum(round[:]...)
	}
	return digest, nil
}

// encodeSHADigest takes a byte from each third of the digest at a time, in a rotating order, and then the remaining bytes.
func encodeSHADigest(digest []byte) string {
	var out []byte
	emit := func(bits, digits int) {
		for range digits {
			out, bits = append(out, cryptDigits[bits&63]), bits>>6
		}
	}
	third, rotation := len(digest)/3, 1
	if len(digest) == sha256.Size {
		rotation = 2
	}
	for i := range third {
		bits := 0
		for k := range 3 {
			bits = bits<<8 | int(digest[i+third*((k+rotation*i)%3)])
		}
		emit(bits, 4)
	}
	if rest := digest[3*third:]; len(rest) == 2 {
		emit(int(rest[1])<<8|int(rest[0]), 3)
	} else {
		emit(int(rest[0]), 2)
	}
	return string(out)
}
