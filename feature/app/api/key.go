package api

import (
	"crypto/sha256"
	"encoding/base64"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const (
	keyPrefix = "dp_"
	maxKeys   = 10000 // of a database; the leader has all in memory
)

// key is a valid hash of an API key. A rotated key has two.
type key struct {
	name    string
	role    types.OID
	qps     int
	expires time.Time
}

// keyHash needs neither salt nor stretching, since a key has 256 random bits.
type keyHash = [sha256.Size]byte

func newKey(s ext.Session) (text string, hash []byte) {
	var random [32]byte
	s.Env().Random.Bytes(random[:])
	text = keyPrefix + base64.RawURLEncoding.EncodeToString(random[:])
	sum := sha256.Sum256([]byte(text))
	return text, sum[:]
}

func createKey(s ext.Session, args ext.Row) (any, error) {
	name := args.Text(0)
	role, err := delegatedRole(s, args.Text(1))
	switch lifetime, limited := args[3].(ext.Interval); {
	case err != nil:
		return nil, err
	case name == "" || len(name) > 200:
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the name of an API key must have 1 to 200 bytes")
	case args[2] != nil && args.Int(2) <= 0, limited && lifetime.Duration(30) <= 0:
		return nil, pgerr.New(pgerr.InvalidParameterValue, "qps and expires must be positive")
	}
	text, hash := newKey(s)
	rows, err := s.System(`INSERT INTO datapunk_api.keys (name, role, hash, qps, expires) VALUES ($1, $2::oid, $3, $4::int, now() + $5::interval)
		ON CONFLICT DO NOTHING RETURNING (SELECT count(*) FROM datapunk_api.keys)`, name, role, hash, asText(args[2]), asText(args[3]))
	switch {
	case err != nil:
		return nil, err
	case len(rows) == 0:
		return nil, pgerr.Newf(pgerr.DuplicateObject, "API key %q already exists", name)
	case rows[0].Int(0) >= maxKeys:
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d API keys", maxKeys)
	}
	return text, recordIssuer(s, credentialID(text))
}

// EnsureKey returns a new API key that is named after its role, or nil if the database has one of its own. In a branch,
// the inherited key stays valid beside it. The caller has to be a superuser.
func EnsureKey(s ext.Session, role string) (any, error) {
	InvalidateAtEnd(s)
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`SELECT EXISTS (SELECT FROM datapunk_api.options
			WHERE name = 'issuer.' || encode(k.hash, 'hex') AND value = to_jsonb($2::bigint))
		FROM datapunk_api.keys k WHERE name = $1 FOR UPDATE`, role, int64(c.Database()))
	switch {
	case err != nil:
		return nil, err
	case len(rows) == 0:
		return createKey(s, ext.Row{role, role, nil, nil})
	case mainOf(c) == nil || rows[0].Bool(0):
		return nil, nil
	}
	return replaceKey(s, role, nil)
}

// lockKey fails unless the caller could have created the key.
func lockKey(s ext.Session, name string) error {
	rows, err := s.System("SELECT pg_get_userbyid(role) FROM datapunk_api.keys WHERE name = $1 FOR UPDATE", name)
	switch {
	case err != nil:
	case len(rows) == 0:
		err = pgerr.Newf(pgerr.UndefinedObject, "API key %q does not exist", name)
	case !s.Superuser():
		_, err = delegatedRole(s, rows[0].Text(0))
	}
	return err
}

func rotateKey(s ext.Session, args ext.Row) (any, error) {
	if err := lockKey(s, args.Text(0)); err != nil {
		return nil, err
	}
	grace, _ := args[1].(ext.Interval)
	return replaceKey(s, args.Text(0), grace)
}

// replaceKey keeps the previous key valid for a grace period, which is an interval, or nil for its whole lifetime.
func replaceKey(s ext.Session, name string, grace any) (any, error) {
	if err := pruneIssuers(s); err != nil {
		return nil, err
	}
	text, hash := newKey(s)
	_, err := s.System(`UPDATE datapunk_api.keys SET hash = $2, created = now(), expires = now() + (expires - created),
		previous_hash = hash, previous_expires = least(expires, now() + $3::interval) WHERE name = $1`,
		name, hash, asText(grace))
	if err != nil {
		return nil, err
	}
	return text, recordIssuer(s, credentialID(text))
}

func revokeKey(s ext.Session, args ext.Row) (any, error) {
	if err := lockKey(s, args.Text(0)); err != nil {
		return nil, err
	}
	return nil, dropKey(s, ext.Record{"name": args.Text(0)})
}

func dropKey(s ext.Session, key ext.Record) error {
	InvalidateAtEnd(s)
	if err := pruneIssuers(s); err != nil {
		return err
	}
	_, err := s.System("DELETE FROM datapunk_api.keys WHERE name = $1", key["name"])
	return err
}

func loadKeys(s ext.Session) (map[keyHash]key, error) {
	rows, err := s.System(`SELECT v.hash, name, role::oid, qps, v.expires
		FROM datapunk_api.keys, LATERAL (VALUES (hash, expires), (previous_hash, previous_expires)) v (hash, expires) WHERE length(v.hash) = 32`)
	keys := make(map[keyHash]key, len(rows))
	for _, row := range rows {
		var k key
		var hash []byte
		var expires any // a text if it is infinite
		if err := row.Scan(&hash, &k.name, &k.role, &k.qps, &expires); err != nil {
			return nil, err
		}
		k.expires, _ = expires.(time.Time)
		keys[keyHash(hash)] = k
	}
	return keys, err
}
