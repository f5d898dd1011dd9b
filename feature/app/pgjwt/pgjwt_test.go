package pgjwt

import (
	"testing"

	_ "datapunk/ext/pgcrypto"
	"datapunk/server/nodetest"
)

func TestTokens(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("CREATE SCHEMA extensions; CREATE EXTENSION pgjwt WITH SCHEMA extensions CASCADE")
	n.Want(`SELECT extensions.url_encode('\xfbff'), extensions.url_decode('-_8'), extensions.url_decode('+/8=')`, `-_8|\xfbff|\xfbff`)
	n.Want("SELECT extensions.try_cast_double('1e3'), extensions.try_cast_double('x') IS NULL", "1000|t")
	n.Want(`SELECT header, payload, valid FROM extensions.verify(extensions.sign('{"a": 1}', 's', 'HS512'), 's', 'HS512')`, `{"alg":"HS512","typ":"JWT"}|{"a": 1}|t`)
	n.Run("SET search_path = extensions")
	n.Want(`SELECT bool_and(algorithm_sign('text', 'key', 'HS' || bits) = translate(encode(hmac('text', 'key', 'sha' || bits), 'base64'), E'+/=\n', '-_'))
		FROM unnest('{256,384,512}'::text[]) bits`, "t")
	for claims, valid := range map[string]string{`{"exp": 1}`: "f", `{"exp": 1e11, "nbf": 1}`: "t", `{"nbf": 1e11}`: "f", `{"exp": "soon"}`: "t", `{"exp": "NaN"}`: "f"} {
		n.Want("SELECT valid FROM verify(sign('"+claims+"', 's'), 's')", valid)
	}
	n.Want(`SELECT valid FROM verify(sign('{}', 's'), 'other')`, "f")
	n.Fails(`SELECT sign('{}', 's', 'none')`, "unknown algorithm")
	n.Fails(`SELECT verify('a!.b.c', 's')`, "invalid base64")
}
