package trust

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"slices"
)

// Epoch says which removals an authority accounts for. It is zero for a cluster's first authority.
type Epoch struct {
	Number  uint64   `json:"number"`
	Members []uint64 `json:"members"`
	Next    uint64   `json:"next"` // the ID of the next node to join
}

// Removed returns how many IDs have left the cluster. It never decreases in a cluster's history.
func (e Epoch) Removed() int { return max(int(e.Next)-1-len(e.Members), 0) }

// Excludes reports whether a node was removed before the epoch.
func (e Epoch) Excludes(id uint64) bool { return id < e.Next && !slices.Contains(e.Members, id) }

// Epoch returns the authority's epoch.
func (a *Authority) Epoch() Epoch { return a.epoch }

// Advance returns the authority with the same key in the next epoch, which has the members of e.
func (a *Authority) Advance(e Epoch) *Authority {
	e.Number = a.epoch.Number + 1
	return &Authority{a.cert, a.key, e}
}

// Rotate is Advance with a new key. Certificates and tokens of the old one are not valid under it.
func (a *Authority) Rotate(e Epoch, entropy io.Reader) (*Authority, error) {
	next, err := newAuthority(entropy, a.Retirements())
	if err != nil {
		return nil, err
	}
	next.epoch = a.Advance(e).epoch
	return next, nil
}

// Compare orders the authorities of a cluster, the newest last. The order is total, so members converge even if two leaders have
// rotated independently.
func (a *Authority) Compare(b *Authority) int {
	return cmp.Or(cmp.Compare(a.epoch.Removed(), b.epoch.Removed()), cmp.Compare(a.epoch.Number, b.epoch.Number), bytes.Compare(a.cert.Raw, b.cert.Raw))
}

const epochBlock = "DATAPUNK EPOCH"

func (a *Authority) sealEpoch(body []byte) []byte {
	return append(a.proof(append([]byte(epochBlock), body...)), body...)
}

func (a *Authority) encodeEpoch() []byte {
	if a.epoch.Number == 0 {
		return nil
	}
	body, _ := json.Marshal(a.epoch)
	return pem.EncodeToMemory(&pem.Block{Type: epochBlock, Bytes: a.sealEpoch(body)})
}

func (a *Authority) decodeEpoch(text []byte) error {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if b := block.Bytes; block.Type == epochBlock && len(b) > proofLen && hmac.Equal(b, a.sealEpoch(b[proofLen:])) {
			return json.Unmarshal(b[proofLen:], &a.epoch)
		}
	}
	if bytes.Contains(text, []byte(epochBlock)) {
		return errors.New("the epoch is damaged")
	}
	return nil
}
