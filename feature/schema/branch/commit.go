package branch

import (
	"context"
	"encoding/base32"
	"encoding/json"
	"net/mail"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/largeobject"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// maxMessage is the length of the longest commit message.
const maxMessage = 64 << 10

var (
	messageOption = option{long: "message", short: 'm', takesValue: true}
	authorOption  = option{long: "author", takesValue: true}
)

// newCommit returns a commit without a pin. Its hash is random, and looks like Dolt's.
func (r *repository) newCommit(database types.OID, parents []string, message string) *commit {
	id := make([]byte, 20)
	r.s.Env().Random.Bytes(id)
	c := &commit{Hash: strings.ToLower(base32.HexEncoding.EncodeToString(id)), Parents: parents, Database: database, Committer: r.s.User().Name,
		Time: r.s.Host().Now().UTC().Truncate(time.Microsecond), Message: message, RecordsConversions: true}
	for _, hash := range parents {
		if parent := r.commits[hash]; parent != nil && !c.Time.After(parent.Time) {
			c.Time = parent.Time.Add(time.Microsecond)
		}
	}
	r.commits[c.Hash] = c
	return c
}

// pin gives a commit a pin of a catalog and its storages.
func (c *commit) pin(ctx context.Context, txn kv.Txn, of catalog.Snapshot) (err error) {
	storages := append(storagesOf(of), store.Storage)
	if c.LargeObjects, err = hasLargeObjects(ctx, txn, c.Database); err != nil {
		return err
	} else if c.LargeObjects {
		storages = append(storages, largeobject.Storage)
	}
	c.Pin, err = txn.Forks().Pin(ctx, storages)
	return err
}

func (c *commit) write(txn kv.Txn, root types.OID) error {
	value, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return txn.Put([]byte(recordKey(root, commitRecord, c.Hash)), value)
}

// snapshot makes an automatic commit of a branch's committed state. It uses a transaction of its own, so that the caller can read
// the commit at once. If the caller rolls back, nothing refers to the commit, and the next command releases it.
func (r *repository) snapshot(d *desc.Database, message string) (*commit, error) {
	b := r.branch(d.OID)
	c := r.newCommit(d.OID, b.tips(), message)
	c.Automatic, c.Orphan = true, b.Head == ""
	db, catalogs := r.s.Node()
	session := db.NewSession()
	defer session.Close()
	txn := session.Begin(kv.TxnOptions{Durability: kv.Async}) // the caller's commit follows it in the log
	if err := catalogs.HoldCommits(r.ctx, txn, d.OID); err != nil {
		return nil, err
	}
	latest, err := catalogs.Latest(d.OID)
	if err != nil {
		return nil, err
	}
	if err := c.pin(r.ctx, txn, latest); err != nil {
		return nil, err
	}
	if err := c.write(txn, r.root.OID); err != nil {
		return nil, err
	}
	if _, err := txn.Commit(r.ctx); err != nil {
		return nil, err
	}
	r.stored[recordKey(r.root.OID, commitRecord, c.Hash)] = "" // so that save deletes it if it is released
	b.Snapshots = []string{c.Hash}
	return c, nil
}

// commitWorking makes a commit of the current branch as the transaction will leave it. merged, if not empty, is a further parent.
func (r *repository) commitWorking(line commandLine, message, merged string) (*commit, error) {
	b, p := r.branch(r.current.OID), r.participant()
	if head := r.commits[b.Head]; head != nil && head.Pin == 0 {
		return nil, pgerr.New(pgerr.ActiveSqlTransaction, "a transaction can make only one commit or merge").
			WithDetail("A commit records the state at the end of its transaction.")
	}
	if len(r.commits) >= commitLimit && r.commitsToKeep() > commitLimit {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d commits", commitLimit).
			WithHint("Release older ones with dolt_gc('--keep', 'N'), or set %s.", maxCommits)
	}
	if line.has("message") {
		message = line.values["message"]
	}
	if strings.TrimSpace(message) == "" || len(message) > maxMessage {
		return nil, errInvalid("a commit needs a message of at most %d bytes", maxMessage).WithHint("Write dolt_commit('-m', 'message').")
	}
	parents := b.tips()
	if merged != "" {
		first := min(len(b.Head), 1)
		parents = append(append(parents[:first:first], merged), b.Snapshots...)
	}
	c := r.newCommit(r.current.OID, parents, message)
	if c.Orphan = b.Head == ""; line.has("author") {
		author, err := mail.ParseAddress(line.values["author"])
		if err != nil || author.Name == "" {
			return nil, errInvalid("invalid author \"%s\"", line.values["author"]).WithHint("Write Name <address>.")
		}
		c.Committer, c.Email = author.Name, author.Address
	}
	*b = branchState{Head: c.Hash}
	p.root, p.pending = r.root.OID, append(p.pending, c.Hash)
	return c, nil
}

func commitCommand(r *repository, words []string) (any, error) {
	line, err := parseOptions("dolt_commit", words, messageOption, authorOption, option{long: "all", short: 'a'}, option{long: "ALL", short: 'A'},
		option{long: "allow-empty"}, option{long: "skip-empty"})
	if err != nil {
		return nil, err
	} else if len(line.operands) > 0 {
		return nil, errInvalid("dolt_commit takes no operand").WithHint("Write dolt_commit('-m', 'message').")
	}
	if m := r.branch(r.current.OID).Merge; m != nil {
		return r.completeMerge(line, m)
	}
	if head := r.commits[r.branch(r.current.OID).Head]; head != nil && head.Pin != 0 && !line.has("allow-empty") {
		switch dirty, err := r.dirty(r.current); {
		case err != nil:
			return nil, err
		case !dirty && line.has("skip-empty"):
			return nil, nil
		case !dirty:
			return nil, errState("nothing to commit")
		}
	}
	c, err := r.commitWorking(line, "", "")
	if err != nil {
		return nil, err
	}
	return c.Hash, nil
}

func addCommand(_ *repository, words []string) (any, error) {
	line, err := parseOptions("dolt_add", words, option{long: "all", short: 'A'})
	if err == nil && (len(line.operands) > 1 || len(line.operands) == 1 && line.operands[0] != ".") {
		err = pgerr.Unsupported("staging single tables").WithHint("A commit includes all tables.")
	}
	return 0, err
}

func checkoutCommand(r *repository, words []string) (any, error) {
	if len(words) == 1 && words[0] == r.nameOf(r.current) {
		return 0, nil
	}
	return nil, pgerr.Unsupported("dolt_checkout").WithHint("Create a branch with dolt_branch('NAME'), and connect to the database \"%s/NAME\".", r.root.Name)
}

func tagCommand(r *repository, words []string) (any, error) {
	line, err := parseOptions("dolt_tag", words, messageOption, option{long: "delete", short: 'd'})
	switch n := len(line.operands); {
	case err != nil:
		return nil, err
	case n == 0 || n > 2 && !line.has("delete") || len(line.values["message"]) > maxMessage:
		return nil, errInvalid("dolt_tag takes a name, and optionally a commit and a message of at most %d bytes", maxMessage)
	case line.has("delete"):
		for _, name := range line.operands {
			if r.tags[name] == nil {
				return nil, errUnknown(name)
			}
			delete(r.tags, name)
		}
		return 0, nil
	case len(r.tags) >= maxBranches:
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d tags", maxBranches)
	}
	name := line.operands[0]
	if err := r.checkNewName("tag", name); err != nil {
		return nil, err
	}
	hash, err := hashOf(r, ext.Row{append(line.operands, "HEAD")[1]})
	if err != nil {
		return nil, err
	}
	r.tags[name] = &tag{Commit: hash.(string), Tagger: r.s.User().Name, Time: r.s.Host().Now().UTC(), Message: line.values["message"]}
	return 0, nil
}

func (r *repository) checkNewName(kind, name string) error {
	if r.databaseOf(name) != nil || r.tags[name] != nil {
		return pgerr.Newf(pgerr.DuplicateObject, "branch or tag \"%s\" already exists", name)
	}
	return checkName(kind, name)
}

func gcCommand(r *repository, words []string) (any, error) {
	line, err := parseOptions("dolt_gc", words, option{long: "keep", takesValue: true})
	if err != nil {
		return nil, err
	}
	text := strconv.Itoa(r.commitsToKeep())
	if line.has("keep") {
		text = line.values["keep"]
	}
	keep, err := strconv.Atoi(text)
	if err != nil || keep < 0 || len(line.operands) > 0 {
		return nil, errInvalid("dolt_gc takes only --keep with a number of commits")
	}
	return r.release(keep)
}

// participant pins the commits of a transaction when it ends.
type participant struct {
	s       engine.Session
	root    types.OID
	used    bool     // the transaction has locked a repository
	pending []string // those that were rolled back have no record
}

func (r *repository) participant() *participant {
	p := r.s.State(extension, func() ext.SessionState { return &participant{s: r.s} }).(*participant)
	p.used = true
	return p
}

func (p *participant) PreCommit(ctx context.Context) error {
	for _, hash := range p.pending {
		txn := p.s.Store()
		record, err := txn.Latest(ctx, []byte(recordKey(p.root, commitRecord, hash)))
		if err != nil {
			return err
		} else if !record.Found {
			continue
		}
		c := &commit{Hash: hash}
		if err := json.Unmarshal(record.Value, c); err != nil {
			return err
		}
		_, catalogs := p.s.Node()
		if err := catalogs.HoldCommits(ctx, txn, c.Database); err != nil {
			return err
		}
		latest, err := p.s.Catalog()
		if err != nil {
			return err
		}
		if err := c.pin(ctx, txn, latest); err != nil {
			return err
		}
		if err := c.write(txn, p.root); err != nil {
			return err
		}
	}
	return nil
}

func (p *participant) PrePrepare() error {
	if p.used {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot PREPARE a transaction that has changed branches or commits")
	}
	return nil
}

func (p *participant) End(context.Context)           { p.used, p.pending = false, nil }
func (*participant) Release(context.Context, int)    {}
func (*participant) RollbackTo(context.Context, int) {}
func (*participant) Close()                          {}
