package member

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"sync"
	"sync/atomic"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/cluster/trust"
	"datapunk/internal/condlock"
)

// All members share the authority, so it cannot tell them from a removed node. Each therefore also has a node key that never leaves
// its disk. Members pin each other's node keys, and pass a new authority only to pinned keys of current members (decision 047).

// nodeKeyFile has nodeKeys, with the checksum of peersFile.
const nodeKeyFile = "node.key"

type pins = map[uint64]ed25519.PublicKey

type nodeKeys struct {
	Own    ed25519.PrivateKey `json:"own"`
	Pinned pins               `json:"pinned"`
}

func readNodeKeys(dir string) (keys nodeKeys, err error) {
	text, err := readSecret(dir, nodeKeyFile, corruptNodeKeys)
	if err == nil && (len(text) < 8 || !bytes.Equal(text, sealPeers(text[8:])) || json.Unmarshal(text[8:], &keys) != nil || len(keys.Own) != ed25519.PrivateKeySize) {
		err = corruptNodeKeys("checksum mismatch")
	}
	return keys, err
}

func writeNodeKeys(dir string, keys nodeKeys) error {
	body, _ := json.Marshal(keys)
	return writeSecret(dir, nodeKeyFile, sealPeers(body))
}

// credentials are an immutable state of a keyring.
type credentials struct {
	nodeKeys
	authority *trust.Authority
	end       link.End
}

// keyring has a member's keys. A change is durable before it takes effect, and readers never wait for the disk.
type keyring struct {
	atomic.Pointer[credentials]
	dir      string
	self     consensus.ID
	entropy  io.Reader
	changing condlock.Mutex

	sealedWith string // the ID of the master key at the last reseal
}

// openKeyring makes a node key if the folder has no valid one. That is stored with the first pin. end has the callbacks for links.
func openKeyring(dir string, self consensus.ID, a *trust.Authority, end link.End, entropy io.Reader) (*keyring, error) {
	keys, err := readNodeKeys(dir)
	if err != nil {
		keys.Pinned = pins{}
		if _, keys.Own, err = ed25519.GenerateKey(entropy); err != nil {
			return nil, err
		}
	}
	k := &keyring{dir: dir, self: self, entropy: entropy}
	return k, k.issue(credentials{keys, a, end})
}

// issue puts credentials into effect with new certificates.
func (k *keyring) issue(c credentials) error {
	own, err := c.authority.Issue(uint64(k.self), k.entropy)
	if err != nil {
		return err
	}
	identity, err := c.authority.Certify(uint64(k.self), c.Own, k.entropy)
	if err != nil {
		return err
	}
	c.end.Cluster, c.end.Own, c.end.Identity = c.authority.Fingerprint(), []tls.Certificate{own}, []tls.Certificate{identity}
	k.Store(&c)
	return nil
}

// adopt switches to an authority if it is newer.
func (k *keyring) adopt(a *trust.Authority) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	c := *k.Load()
	if a.Compare(c.authority) <= 0 {
		return nil
	}
	if err := writeAuthority(k.dir, a); err != nil {
		return err
	}
	c.authority = a
	return k.issue(c)
}

// pin records node keys, and forgets those of removed nodes. Without replace it only fills gaps.
func (k *keyring) pin(keys pins, replace bool) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	c, all := *k.Load(), pins{}
	maps.Copy(all, c.Pinned)
	for id, key := range keys {
		if len(key) == ed25519.PublicKeySize && id != uint64(k.self) && (replace || all[id] == nil) {
			all[id] = key
		}
	}
	maps.DeleteFunc(all, func(id uint64, _ ed25519.PublicKey) bool { return c.authority.Epoch().Excludes(id) })
	if maps.EqualFunc(all, c.Pinned, func(a, b ed25519.PublicKey) bool { return a.Equal(b) }) {
		return nil
	}
	c.Pinned = all
	if err := writeNodeKeys(k.dir, c.nodeKeys); err != nil {
		return err
	}
	k.Store(&c)
	return nil
}

// keyOffer is what each side sends on a link for Keys. It has no keys for a peer that is not recognized.
type keyOffer struct {
	Removed   bool   `json:",omitempty"` // the receiver is no longer a member
	Authority []byte `json:",omitempty"`
	Pinned    pins   `json:",omitempty"`
}

var errUnrecognized = errors.New("the nodes have different authorities and do not know each other's node keys")

// offer returns what the peer of a link may learn. It has an authority if and only if the peer is trusted.
func (k *keyring) offer(c *link.Conn, roster consensus.Roster) (o keyOffer, err error) {
	now := k.Load()
	id, key := c.NodeKey()
	if key == nil || !roster.Knows(consensus.ID(id)) || now.authority.Epoch().Excludes(id) {
		return keyOffer{Removed: true}, nil
	}
	// Not c.Peer: the authority may have been replaced since the handshake began.
	if _, stranger := now.end.Cluster.Member(c.ConnectionState().PeerCertificates); stranger == nil {
		if err := k.pin(pins{id: key}, true); err != nil {
			return o, err
		}
	} else if !key.Equal(now.Pinned[id]) {
		return o, nil
	}
	o.Pinned = now.Pinned
	o.Authority, err = now.authority.PEM()
	return o, err
}

// exchange leaves both ends of a link with the newer of their authorities, and closes it. Both run the same steps.
func (k *keyring) exchange(ctx context.Context, c *link.Conn, roster consensus.Roster) error {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	ours, err := k.offer(c, roster)
	if err != nil {
		return err
	}
	var theirs keyOffer
	switch err := errors.Join(link.Send(c, ours), link.Receive(c, &theirs)); {
	case err != nil:
		return err
	case ours.Authority != nil && theirs.Removed:
		return consensus.ErrRemoved
	case ours.Authority == nil || theirs.Authority == nil:
		return errUnrecognized
	}
	a, err := trust.Parse(theirs.Authority)
	if err == nil && a.Compare(k.Load().authority) >= 0 { // the pins of an outdated node do not count
		err = errors.Join(k.pin(theirs.Pinned, false), k.adopt(a))
	}
	if err != nil {
		return err
	}
	stored := true
	return errors.Join(link.Send(c, stored), link.Receive(c, &stored))
}

// sync runs exchange with whichever node answers at an address, and returns its ID.
func (k *keyring) sync(ctx context.Context, address string, roster consensus.Roster) (consensus.ID, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	c, err := k.Load().end.Dial(ctx, address, 0, link.Keys)
	if err != nil {
		return 0, err
	}
	id, _ := c.NodeKey()
	return consensus.ID(id), k.exchange(ctx, c, roster)
}

// catchUp fetches the current authority for a member that is not running, from those members that answer.
func (k *keyring) catchUp(ctx context.Context, roster consensus.Roster) {
	var all sync.WaitGroup
	for _, x := range roster.Members {
		if x.ID != k.self {
			all.Go(func() { _, _ = k.sync(ctx, x.Address, roster) })
		}
	}
	all.Wait()
}
