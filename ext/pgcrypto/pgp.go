package pgcrypto

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/ProtonMail/go-crypto/openpgp/s2k"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// The OpenPGP functions of pgcrypto (RFC 4880): what they encrypt, PostgreSQL and gpg decrypt, and the reverse.

func pgpError(what string) error {
	return pgerr.New(pgerr.ExternalRoutineInvocationException, what)
}

const (
	wrongKey  = "Wrong key or corrupt data"
	wrongArgs = "Illegal argument to function"
)

// pgpCiphers are the names of cipher-algo.
var pgpCiphers = map[string]packet.CipherFunction{"aes": packet.CipherAES128, "aes128": packet.CipherAES128, "aes192": packet.CipherAES192,
	"aes256": packet.CipherAES256}

// pgpOptions are those of an encryption or decryption.
type pgpOptions struct {
	packet.Config
	secret    secret
	interrupt func() error
	crlf      bool // texts have them between lines when they are encrypted
}

// keyRounds is how many bytes a password is hashed to, as long as PostgreSQL does at most.
const keyRounds = 253952

// parsePGP reads options: "cipher-algo=aes256, compress-algo=1".
func parsePGP(text string) (*pgpOptions, error) {
	o := &pgpOptions{Config: packet.Config{DefaultCipher: packet.CipherAES128, DefaultCompressionAlgo: packet.CompressionNone,
		InsecureAllowUnauthenticatedMessages: true, CompressionConfig: &packet.CompressionConfig{Level: packet.DefaultCompression}},
		secret: secret{mode: s2k.IteratedSaltedS2K, digest: pgpDigests["sha256"], count: keyRounds}}
	if strings.TrimSpace(text) == "" {
		return o, nil
	}
	for _, pair := range strings.Split(strings.ToLower(text), ",") {
		key, value, ok := strings.Cut(pair, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		if !ok || key == "" || value == "" {
			return nil, pgpError(wrongArgs)
		}
		n, _ := strconv.Atoi(value)
		switch key {
		case "cipher-algo":
			if o.DefaultCipher, ok = pgpCiphers[value]; !ok {
				return nil, pgpError("Unsupported cipher algorithm")
			}
		case "compress-algo":
			if n < 0 || n > 2 {
				return nil, pgpError(wrongArgs)
			}
			o.DefaultCompressionAlgo = packet.CompressionAlgo(n)
		case "compress-level":
			if n < 0 || n > 9 {
				return nil, pgpError(wrongArgs)
			}
			if o.CompressionConfig.Level = n; n == 0 {
				o.DefaultCompressionAlgo = packet.CompressionNone
			}
		case "convert-crlf":
			o.crlf = n != 0
		case "unicode-mode": // texts are UTF-8
		case "sess-key":
			o.secret.session = n != 0
		case "s2k-mode":
			if o.secret.mode = s2k.Mode(n); n != int(s2k.SimpleS2K) && n != int(s2k.SaltedS2K) && n != int(s2k.IteratedSaltedS2K) {
				return nil, pgpError(wrongArgs)
			}
		case "s2k-count":
			if o.secret.count = n; o.secret.mode != s2k.IteratedSaltedS2K || n < 1024 || n > 65011712 {
				return nil, pgpError(wrongArgs)
			}
		case "s2k-digest-algo":
			if o.secret.digest, ok = pgpDigests[value]; !ok {
				return nil, pgpError("Unsupported digest algorithm")
			}
		case "s2k-cipher-algo":
			if o.secret.cipher, ok = pgpCiphers[value]; !ok {
				return nil, pgpError("Unsupported cipher algorithm")
			}
		case "disable-mdc":
			if n != 0 {
				return nil, pgerr.Unsupported("the option " + key)
			}
		default:
			return nil, pgpError(wrongArgs)
		}
	}
	return o, nil
}

func pgp(t function.Table) {
	for _, text := range []bool{true, false} {
		kind := map[bool]string{true: "text", false: "bytea"}[text]
		t["pgp_sym_encrypt_"+kind] = pgpFunction(2, func(o *pgpOptions, args [][]byte) ([]byte, error) {
			return o.encrypt(args[0], text, func(out io.Writer, hints *openpgp.FileHints) (io.WriteCloser, error) {
				return o.bySecret(out, args[1], hints)
			})
		})
		t["pgp_sym_decrypt_"+kind] = pgpFunction(2, func(o *pgpOptions, args [][]byte) ([]byte, error) {
			return o.decrypt(args[0], text, nil, args[1])
		})
		t["pgp_pub_encrypt_"+kind] = pgpFunction(2, func(o *pgpOptions, args [][]byte) ([]byte, error) {
			to, err := pgpKey(args[1])
			if err == nil && to.PrivateKey != nil {
				err = pgpError("Refusing to encrypt with secret key")
			}
			if err != nil {
				return nil, err
			}
			return o.encrypt(args[0], text, func(out io.Writer, hints *openpgp.FileHints) (io.WriteCloser, error) {
				return openpgp.Encrypt(out, []*openpgp.Entity{to}, nil, hints, &o.Config)
			})
		})
		t["pgp_pub_decrypt_"+kind] = pgpFunction(3, func(o *pgpOptions, args [][]byte) ([]byte, error) {
			by, err := pgpKey(args[1])
			switch {
			case err != nil:
				return nil, err
			case by.PrivateKey == nil:
				return nil, pgpError("Cannot decrypt with public key")
			case by.PrivateKey.Encrypted && args[2] == nil:
				return nil, pgpError("Need password for secret key")
			case by.PrivateKey.Encrypted:
				if err := unlock(by, args[2]); err != nil {
					return nil, err
				}
			}
			return o.decrypt(args[0], text, openpgp.EntityList{by}, nil)
		})
	}
	t["pgp_key_id_w"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		id, err := pgpKeyID(args[0].Bytes(i))
		out.SetString(i, id)
		return err
	})
}

// pgpFunction is a function of up to n arguments, nil where there is none, and options behind them.
func pgpFunction(n int, run func(o *pgpOptions, args [][]byte) ([]byte, error)) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		given, options := make([][]byte, n), ""
		for k, a := range args {
			if k < n {
				given[k] = a.Bytes(i)
			} else {
				options = a.String(i)
			}
		}
		o, err := parsePGP(options)
		if err != nil {
			return err
		}
		o.interrupt = c.Env.Interrupt
		data, err := run(o, given)
		out.SetBytes(i, data)
		return err
	})
}

func (o *pgpOptions) encrypt(data []byte, text bool, open func(io.Writer, *openpgp.FileHints) (io.WriteCloser, error)) ([]byte, error) {
	if text && o.crlf {
		data = bytes.ReplaceAll(data, []byte("\n"), []byte("\r\n"))
	}
	var out bytes.Buffer
	w, err := open(&out, &openpgp.FileHints{IsBinary: !text})
	if err == nil {
		if _, err = w.Write(data); err == nil {
			err = w.Close()
		}
	}
	if err != nil {
		return nil, pgpError("Encryption failed").(*pgerr.Error).WithDetail("%s", err)
	}
	return out.Bytes(), nil
}

// decrypt uses the keys, or else the password. The library takes only a fixed limit on decompression, so a message that reaches it
// is read again with twice the limit, while there is memory.
func (o *pgpOptions) decrypt(data []byte, text bool, keys openpgp.EntityList, password []byte) ([]byte, error) {
	if err := checkMessage(data); err != nil {
		return nil, err
	}
	limit := int64(budget.Large + 2*len(data))
	o.MaxDecompressedMessageSize = &limit
	out, err := o.read(data, text, keys, password)
	for err != nil && int64(len(out)) > limit/2 {
		const copies = 3 // while the result grows
		limit *= 2
		if err := cmp.Or(o.interrupt(), budget.CheckValue(len(out)), budget.Check(copies*limit)); err != nil {
			return nil, err
		}
		out, err = o.read(data, text, keys, password)
	}
	if err = cmp.Or(err, budget.CheckValue(len(out))); err != nil {
		return nil, err
	}
	if !text {
		return out, nil
	}
	if o.crlf {
		out = bytes.ReplaceAll(out, []byte("\r\n"), []byte("\n"))
	}
	return out, format.CheckText(out)
}

// read returns the plaintext, and with an error the part before it.
func (o *pgpOptions) read(data []byte, text bool, keys openpgp.EntityList, password []byte) ([]byte, error) {
	asked := false
	m, err := openpgp.ReadMessage(bytes.NewReader(data), keys, func([]openpgp.Key, bool) ([]byte, error) {
		if asked || keys != nil {
			return nil, pgpError(wrongKey)
		}
		asked = true
		return password, nil
	}, &o.Config)
	if err != nil || !m.IsEncrypted {
		return nil, pgpError(wrongKey)
	}
	if text && m.LiteralData.IsBinary {
		return nil, pgpError("Not text data")
	}
	out, err := io.ReadAll(m.UnverifiedBody)
	if err != nil {
		return out, pgpError(wrongKey)
	}
	return out, nil
}

// pgpKey reads one key with what belongs to it.
func pgpKey(data []byte) (*openpgp.Entity, error) {
	list, err := openpgp.ReadKeyRing(bytes.NewReader(data))
	switch {
	case err != nil || len(list) == 0:
		return nil, pgpError(wrongKey)
	case len(list) > 1:
		return nil, pgpError("Several keys given - pgcrypto does not handle keyring")
	}
	return list[0], nil
}

// pgpKeyID is the key by which a message is encrypted, or which a key encrypts by.
func pgpKeyID(data []byte) (string, error) {
	if k, err := pgpKey(data); err == nil {
		if key, ok := k.EncryptionKey(k.PrimaryKey.CreationTime); ok {
			return fmt.Sprintf("%016X", key.PublicKey.KeyId), nil
		}
		return "", pgpError("No encryption key found")
	}
	for packets := packet.NewReader(bytes.NewReader(data)); ; {
		p, err := packets.Next()
		if err != nil {
			return "", pgpError(wrongKey)
		}
		switch p := p.(type) {
		case *packet.SymmetricKeyEncrypted:
			return "SYMKEY", nil
		case *packet.EncryptedKey:
			if p.KeyId == 0 {
				return "ANYKEY", nil
			}
			return fmt.Sprintf("%016X", p.KeyId), nil
		}
	}
}
