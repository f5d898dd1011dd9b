package pgcrypto

import (
	"encoding/binary"
	"math/bits"
	"strings"
	"sync"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

// The oldest hashes of crypt(3): a text of zeros that DES encrypts again and again, the password being the key, with a few bits of
// each round swapped as the salt says. The tables are those of FIPS 46-3; bits are numbered from 1, the highest.

var (
	desInitial = []uint8{58, 50, 42, 34, 26, 18, 10, 2, 60, 52, 44, 36, 28, 20, 12, 4, 62, 54, 46, 38, 30, 22, 14, 6, 64, 56, 48, 40, 32, 24, 16, 8,
		57, 49, 41, 33, 25, 17, 9, 1, 59, 51, 43, 35, 27, 19, 11, 3, 61, 53, 45, 37, 29, 21, 13, 5, 63, 55, 47, 39, 31, 23, 15, 7}
	desKey = []uint8{57, 49, 41, 33, 25, 17, 9, 1, 58, 50, 42, 34, 26, 18, 10, 2, 59, 51, 43, 35, 27, 19, 11, 3, 60, 52, 44, 36,
		63, 55, 47, 39, 31, 23, 15, 7, 62, 54, 46, 38, 30, 22, 14, 6, 61, 53, 45, 37, 29, 21, 13, 5, 28, 20, 12, 4}
	desRound = []uint8{14, 17, 11, 24, 1, 5, 3, 28, 15, 6, 21, 10, 23, 19, 12, 4, 26, 8, 16, 7, 27, 20, 13, 2,
		41, 52, 31, 37, 47, 55, 30, 40, 51, 45, 33, 48, 44, 49, 39, 56, 34, 53, 46, 42, 50, 36, 29, 32}
	desMixed  = []uint8{16, 7, 20, 21, 29, 12, 28, 17, 1, 15, 23, 26, 5, 18, 31, 10, 2, 8, 24, 14, 32, 27, 3, 9, 19, 13, 30, 6, 22, 11, 4, 25}
	desShifts = []int{1, 1, 2, 2, 2, 2, 2, 2, 1, 2, 2, 2, 2, 2, 2, 1}
	// desBoxes are the S-boxes, row by row, a digit for each value.
	desBoxes = [8]string{
		"e4d12fb83a6c59070f74e2d1a6cb953841e8d62bfc973a50fc8249175b3ea06d",
		"f18e6b34972dc05a3d47f28ec01a69b50e7ba4d158c6932fd8a13f42b67c05e9",
		"a09e63f51dc7b428d709346a285ecbf1d6498f30b12c5ae71ad069874fe3b52c",
		"7de3069a1285bc4fd8b56f03472c1ae9a690cb7df13e52843f06a1d8945bc72e",
		"2c417ab6853fd0e9eb2c47d150fa3986421bad78f9c5630eb8c71e2d6f09a453",
		"c1af92680d34e75baf427c9561de0b389ef528c3704a1db6432c95fabe17608d",
		"4b2ef08d3c975a61d0b7491ae35c2f8614bdc37eaf6805926bd814a7950fe23c",
		"d2846fb1a93e50c71fd8a374c56b0e927b419ce206adf35821e74a8dfc90356b",
	}
)

// desMixes are what the S-boxes make of six bits each, with the permutation that follows them.
var desMixes = sync.OnceValue(func() *[8][64]uint32 {
	var mixes [8][64]uint32
	for box, values := range desBoxes {
		for in := range 64 {
			row := in>>4&2 | in&1 // the outer bits
			value := strings.IndexByte("0123456789abcdef", values[row*16+in>>1&15])
			mixes[box][in] = uint32(permuted(uint64(value)<<(28-4*box), 32, desMixed))
		}
	}
	return &mixes
})

// permuted takes bits of a number of a width, in the order that a table says.
func permuted(n uint64, width int, table []uint8) (out uint64) {
	for _, from := range table {
		out = out<<1 | n>>(width-int(from))&1
	}
	return out
}

// desKeys are the keys of the 16 rounds, as two halves of 24 bits.
func desKeys(key uint64) (keys [16][2]uint32) {
	const half = 1<<28 - 1
	all := permuted(key, 64, desKey)
	left, right := uint32(all>>28), uint32(all&half)
	for i, n := range desShifts {
		left, right = (left<<n|left>>(28-n))&half, (right<<n|right>>(28-n))&half
		k := permuted(uint64(left)<<28|uint64(right), 56, desRound)
		keys[i] = [2]uint32{uint32(k >> 24), uint32(k & (1<<24 - 1))}
	}
	return keys
}

// desEncrypt encrypts a block so many times. The bits of salt tell which of both halves of a round's input are swapped.
func desEncrypt(c *function.Call, key, block uint64, salt uint32, times int) (uint64, error) {
	keys, mixes, swapped := desKeys(key), desMixes(), bits.Reverse32(salt)>>8
	block = permuted(block, 64, desInitial)
	left, right := uint32(block>>32), uint32(block)
	for n := range times {
		if n%4096 == 4095 {
			if err := c.Env.Interrupt(); err != nil {
				return 0, err
			}
		}
		for _, k := range keys {
			var in [2]uint32
			for group := range 8 { // six bits of four and their neighbours
				in[group/4] = in[group/4]<<6 | bits.RotateLeft32(right, 4*group+5)&63
			}
			swap := (in[0] ^ in[1]) & swapped
			a, b := in[0]^swap^k[0], in[1]^swap^k[1]
			f := mixes[0][a>>18] | mixes[1][a>>12&63] | mixes[2][a>>6&63] | mixes[3][a&63] |
				mixes[4][b>>18] | mixes[5][b>>12&63] | mixes[6][b>>6&63] | mixes[7][b&63]
			left, right = right, left^f
		}
		left, right = right, left
	}
	out := uint64(0)
	for at, from := range desInitial { // the initial permutation the other way
		out |= (uint64(left)<<32 | uint64(right)) >> (63 - at) & 1 << (64 - from)
	}
	return out, nil
}

const (
	desTimes     = 25
	xdesTimes    = 725
	mostDESTimes = 1<<24 - 1
	xdesSetting  = 9 // _, four digits of how many times, four of the salt
)

// desDigits reads digits of crypt; others are 0.
func desDigits(text string) (n uint32) {
	for i := range len(text) {
		n |= uint32(max(strings.IndexByte(cryptDigits, text[i]), 0)) << (6 * i)
	}
	return n
}

// desCrypt hashes a password: the first eight characters of it, or all for a setting that begins with _.
func desCrypt(c *function.Call, password []byte, setting string) (string, error) {
	next := func() uint64 {
		var block [8]byte
		n := copy(block[:], password)
		password = password[n:]
		for i := range block {
			block[i] <<= 1
		}
		return binary.BigEndian.Uint64(block[:])
	}
	extended := strings.HasPrefix(setting, "_")
	if len(setting) < 2 || extended && len(setting) < xdesSetting {
		return "", pgerr.New(pgerr.InvalidParameterValue, "invalid salt")
	}
	key, times := next(), desTimes
	if !extended {
		setting = setting[:2]
	} else {
		setting = setting[:xdesSetting]
		if times = int(desDigits(setting[1:5])); times == 0 {
			return "", cryptFailed()
		}
		for len(password) > 0 {
			own, err := desEncrypt(c, key, key, 0, 1)
			if err != nil {
				return "", err
			}
			key = own ^ next()
		}
	}
	salt := desDigits(setting)
	if extended {
		salt = desDigits(setting[5:])
	}
	hash, err := desEncrypt(c, key, 0, salt, times)
	out := []byte(setting)
	for at := 58; at >= -2; at -= 6 {
		digit := hash << 2 & 63
		if at >= 0 {
			digit = hash >> at & 63
		}
		out = append(out, cryptDigits[digit])
	}
	return string(out), err
}
