package clusterconf

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"datapunk/internal/durable"
	"datapunk/internal/setting"
	"datapunk/server/auth/hba"
	"datapunk/server/cluster/member"
)

// A member keeps the cluster's access rules in RulesDirectory. They supersede its own files until those change: then these take
// effect at once, and become the cluster's when the leader has them.
const (
	RulesDirectory = "cluster/access"
	supersededFile = "superseded" // has a superseded in JSON. It is written last.
)

// accessRules is the state behind Node.rules.
type accessRules struct {
	sharedCopy
	own     ownRules
	pending bool              // the leader has yet to get own
	base    map[string]string // the export of the node's own files, before the edits that are pending or were refused
}

// superseded has the exports of a node's own files at the time that it adopted the cluster's rules.
type superseded struct{ Own, Base map[string]string }

// ownRules is what the node's own files say. It is zero if there are none.
type ownRules struct {
	rules *hba.Rules
	files map[string]string // their export
}

func readRules(file, identFile string) (*hba.Rules, error) {
	rules, err := hba.Read(file, identFile)
	if err != nil {
		return nil, err
	}
	if wrong := rules.Problems(); len(wrong) > 0 {
		return nil, fmt.Errorf("could not load %s: %s", file, strings.Join(wrong, "; "))
	}
	return rules, nil
}

// readOwnRules reads hba_file and ident_file. The former may be missing unless it is required.
func readOwnRules(c Configuration, required bool) (own ownRules, err error) {
	if _, err := os.Stat(setting.HBAFile.In(c)); errors.Is(err, fs.ErrNotExist) && !required {
		return own, nil
	}
	if own.rules, err = readRules(setting.HBAFile.In(c), setting.IdentFile.In(c)); err == nil {
		own.files, err = own.rules.Export()
	}
	return own, err
}

// readCopy returns the cluster's rules as the data directory has them. They are the node's own if those mean the same.
func (a *accessRules) readCopy(c Configuration, data string) (*hba.Rules, error) {
	dir := filepath.Join(data, RulesDirectory)
	rules, err := readRules(filepath.Join(dir, hba.RulesFile), filepath.Join(dir, hba.MapsFile))
	if err != nil {
		return nil, err
	}
	if files, err := rules.Export(); err == nil && maps.Equal(files, a.own.files) {
		rules, dir = a.own.rules, ""
	}
	c.ShowRulesOf(dir)
	return rules, nil
}

// open returns the rules with which a node starts, or nil.
func (a *accessRules) open(c Configuration, data string, required bool) (_ *hba.Rules, err error) {
	if a.own, err = readOwnRules(c, required); err != nil {
		return nil, err
	}
	a.base = a.own.files
	var last superseded
	text, err := os.ReadFile(filepath.Join(data, RulesDirectory, supersededFile))
	if errors.Is(err, fs.ErrNotExist) || !member.Is(data) {
		return a.own.rules, nil
	} else if err != nil {
		return nil, err
	} else if err := json.Unmarshal(text, &last); err != nil {
		return nil, err
	} else if a.own.rules != nil {
		a.base = last.Base
	}
	if a.pending = a.own.rules != nil && !maps.Equal(last.Own, a.own.files); a.pending {
		return a.own.rules, nil
	}
	return a.readCopy(c, data)
}

// ReloadRules rereads the node's own files.
func (n *Node) ReloadRules() error {
	a := &n.access
	a.mu.Lock()
	defer a.mu.Unlock()
	own, err := readOwnRules(n.Configuration, a.own.rules != nil)
	if err != nil {
		return err
	}
	changed := !maps.Equal(own.files, a.own.files)
	if changed || n.rules.Load() == a.own.rules {
		n.rules.Store(own.rules)
		n.Configuration.ShowRulesOf("")
	}
	a.own, a.pending = own, a.pending || changed && n.Member() != nil
	if !a.pending && changed {
		a.base = own.files
	}
	n.RulesChanged()
	return nil
}

// PublishRules sends changed rules to the leader. After a failure the next round of synchronization tries again.
func (n *Node) PublishRules() {
	a := &n.access
	a.mu.Lock()
	m, pending, base, files := n.sharingMember(), a.pending, a.base, a.own.files
	a.mu.Unlock() // logins must not wait for the leader
	if m == nil || !pending {
		return
	}
	cell, err := n.askToChange(m, Change{Cell: AccessCell, Base: base, Clear: true, Set: files})
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil && maps.Equal(files, cell.Values) {
		a.base = files
	}
	if err == nil && maps.Equal(files, a.own.files) {
		if a.pending = false; !maps.Equal(files, a.base) {
			n.Logf(RefusedEdit)
		}
		n.logFailure(&a.sharedCopy, "access rules", n.adoptRules(cell))
	}
}

// exportRules returns the rules in effect, or nil.
func (n *Node) exportRules() (map[string]string, error) {
	if rules := n.rules.Load(); rules != nil {
		return rules.Export()
	}
	return nil, nil
}

// UnsharedRules returns the different rules that the members follow, as long as the cluster has none.
func (s Store) UnsharedRules(ctx context.Context) (distinct []map[string]string, _ error) {
	m := s.sharingMember()
	if m == nil {
		return nil, errors.New("the cluster does not share its rules yet")
	} else if cell, err := s.loadShared(AccessCell); err != nil || cell.Version > 0 {
		return nil, err
	}
	add := func(files map[string]string) {
		if files != nil && !slices.ContainsFunc(distinct, func(other map[string]string) bool { return maps.Equal(files, other) }) {
			distinct = append(distinct, files)
		}
	}
	own, err := s.exportRules()
	if add(own); err != nil || len(m.Members()) == 1 {
		return distinct, err
	}
	answers, err := m.AskAll(ctx, AskRules, nil)
	for _, answer := range answers {
		var files map[string]string
		err = errors.Join(err, json.Unmarshal(answer, &files))
		add(files)
	}
	return distinct, err
}

// storeFirstRules makes the members' rules the cluster's, unless they differ: the laxest might be chosen. It runs on the leader, and
// reports whether it could decide.
func (s Store) storeFirstRules(ctx context.Context) bool {
	distinct, err := s.UnsharedRules(ctx)
	if err == nil && len(distinct) == 1 {
		_, err = s.changeShared(ctx, Change{Cell: AccessCell, Set: distinct[0]}, true)
	}
	return err == nil
}

// SyncRules brings the cluster's rules into effect.
func (s Store) SyncRules() error {
	a := &s.access
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.pending {
		return nil
	}
	cell, err := s.loadShared(AccessCell)
	if err == nil && a.isNews(cell) {
		err = s.adoptRules(cell)
	}
	s.logFailure(&a.sharedCopy, "access rules", err)
	return err
}

// RefusedEdit is logged when the leader refuses an edit of the node's own files.
const RefusedEdit = "a change of this node's access rules was refused, since it would undo changes that were made on another node"

// adoptRules copies the cell of the rules, and applies them. The caller holds the mutex.
func (n *Node) adoptRules(cell Shared) error {
	a, dir := &n.access, filepath.Join(n.Data, RulesDirectory)
	write := func(name, text string) error {
		if old, err := os.ReadFile(filepath.Join(dir, name)); err == nil && string(old) == text { // a full disk must not prevent logins
			return nil
		}
		return durable.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)
	}
	last, err := json.Marshal(superseded{a.own.files, a.base})
	err = errors.Join(err, durable.MkdirAll(dir, 0o700))
	for name, text := range cell.Values {
		if name != hba.RulesFile { // which names the others
			err = errors.Join(err, write(filepath.Base(name), text))
		}
	}
	if err != nil {
		return err
	} else if err := write(hba.RulesFile, cell.Values[hba.RulesFile]); err != nil {
		return err
	} else if err := write(supersededFile, string(last)); err != nil {
		return err
	}
	rules, err := a.readCopy(n.Configuration, n.Data)
	if err != nil {
		return err
	}
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if _, used := cell.Values[e.Name()]; !used && e.Name() != supersededFile {
			os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	if a.reached(cell); n.rules.Swap(rules) != rules {
		n.RulesChanged()
		n.Logf("the cluster's access rules apply, as in \"%s\"", rules.File)
	}
	return nil
}

// OpenRules reads the rules with which the node starts. hba_file may be missing unless it is required.
func (n *Node) OpenRules(required bool) error {
	rules, err := n.access.open(n.Configuration, n.Data, required)
	n.rules.Store(rules)
	return err
}

// Rules returns the access rules in effect, or nil.
func (n *Node) Rules() *hba.Rules { return n.rules.Load() }

// EditRefused reports whether the leader has refused the last edit of the node's own files.
func (n *Node) EditRefused() bool {
	a := &n.access
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.pending && !maps.Equal(a.base, a.own.files)
}
