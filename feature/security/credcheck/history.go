package credcheck

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"time"

	"datapunk/ext"
	"datapunk/kv"
	"datapunk/types"
)

// storage has a history for each role (docs/format/identity.md).
const storage kv.StorageID = 15

const (
	maxHistory = 100
	iterations = 50_000
)

// history has the hashes of a role's passwords, the newest first.
type history struct {
	Salt    string  `json:"salt"`
	Entries []entry `json:"entries"`
}

type entry struct {
	Hash []byte    `json:"hash"`
	Set  time.Time `json:"set"`
}

func lockHistory(s ext.Session, role types.OID) (key []byte, stored kv.Latest, err error) {
	key = binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, storage), uint32(role))
	if err = s.Store().LockRow(s.Context(), key, kv.Exclusive, kv.Wait{}); err == nil {
		stored, err = s.Store().Latest(s.Context(), key)
	}
	return key, stored, err
}

func forgetHistory(s ext.Session, role types.OID) error {
	key, stored, err := lockHistory(s, role)
	if err != nil || !stored.Found {
		return err
	}
	return s.Store().Delete(key, nil)
}

func (p policy) decodeHistory(stored kv.Latest) (h history, err error) {
	if stored.Found {
		err = json.Unmarshal(stored.Value, &h)
		return h, err
	}
	rows, err := p.System("SELECT gen_random_uuid()")
	if err == nil {
		h.Salt = rows[0].Text(0)
	}
	return h, err
}

// checkHistory refuses a recent password, and records any other.
func (p policy) checkHistory(role types.OID, password string) error {
	count, days, now := p.number("password_reuse_history"), p.number("password_reuse_interval"), p.Host().Now()
	if count == 0 && days == 0 {
		return nil
	}
	key, stored, err := lockHistory(p, role)
	if err != nil {
		return err
	}
	h, err := p.decodeHistory(stored)
	if err != nil {
		return err
	}
	hash, err := pbkdf2.Key(sha256.New, password, []byte(h.Salt), iterations, sha256.Size)
	if err != nil {
		return err
	}
	kept := []entry{{hash, now}}
	for i, e := range h.Entries {
		if i >= count && !now.Before(e.Set.AddDate(0, 0, days)) {
			break
		}
		if hmac.Equal(e.Hash, hash) {
			return violation("password was used before (credcheck.password_reuse_history, credcheck.password_reuse_interval)")
		}
		kept = append(kept, e)
	}
	h.Entries = kept[:min(len(kept), maxHistory)]
	value, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return p.Store().Put(key, value)
}
