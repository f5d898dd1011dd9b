// Package pgjwt has the functions of the extension pgjwt, which sign and verify JSON Web Tokens with a shared secret.
package pgjwt

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"embed"
	"encoding/base64"
	"hash"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "pgjwt", Files: files, Functions: function.Table{
		"url_encode":     onStrings(func(args []string) (string, error) { return encode(args[0]), nil }),
		"url_decode":     onStrings(func(args []string) (string, error) { return decode(args[0]) }),
		"algorithm_sign": onStrings(func(args []string) (string, error) { return signature(args[0], args[1], args[2]) }),
		"sign":           onStrings(func(args []string) (string, error) { return sign(args[0], args[1], args[2]) }),

		"try_cast_double": function.Row(tryCastDouble)}})
}

// onStrings makes the kernel of a function whose arguments and result are text, json or bytea.
func onStrings(fn func(args []string) (string, error)) function.Impl {
	return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		values := sliceutil.Map(args, func(arg *vector.Vector) string { return arg.String(i) })
		result, err := fn(values)
		out.SetString(i, result)
		return err
	})
}

func encode(data string) string { return base64.RawURLEncoding.EncodeToString([]byte(data)) }

// decode also accepts padding and the standard alphabet.
func decode(text string) (string, error) {
	data, err := base64.RawURLEncoding.DecodeString(urlAlphabet.Replace(strings.TrimRight(text, "=")))
	if err != nil {
		return "", pgerr.New(pgerr.InvalidParameterValue, "invalid base64 sequence")
	}
	return string(data), nil
}

var urlAlphabet = strings.NewReplacer("+", "-", "/", "_")

var hashes = map[string]func() hash.Hash{"HS256": sha256.New, "HS384": sha512.New384, "HS512": sha512.New}

func signature(text, secret, algorithm string) (string, error) {
	if hashes[algorithm] == nil {
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "unknown algorithm %.50q", algorithm).WithHint("The algorithms are HS256, HS384 and HS512.")
	}
	mac := hmac.New(hashes[algorithm], []byte(secret))
	mac.Write([]byte(text))
	return encode(string(mac.Sum(nil))), nil
}

func sign(payload, secret, algorithm string) (string, error) {
	signed := encode(`{"alg":"`+algorithm+`","typ":"JWT"}`) + "." + encode(payload)
	mac, err := signature(signed, secret, algorithm)
	return signed + "." + mac, err
}

func tryCastDouble(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	if format.ParseText(c.Env.Format, types.Float8, -1, args[0].String(i), out, i) != nil {
		out.SetNull(i)
	}
	return nil
}
