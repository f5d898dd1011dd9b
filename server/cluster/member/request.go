package member

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
)

// This file implements the requests by which any member asks the leader to do what only the leader can.

// request is a message to another member, and reply is the response.
type (
	request struct {
		Do      string
		ID      consensus.ID    `json:",omitempty"`
		Address string          `json:",omitempty"`
		Body    json.RawMessage `json:",omitempty"` // for Host.Answer
		Anyone  bool            `json:",omitempty"` // a follower may answer too

		rejoining bool // the caller has no ID
	}
	reply struct {
		NotLeader bool   `json:",omitempty"`
		Refusal   string `json:",omitempty"`
		ID        consensus.ID
		Roster    consensus.Roster
		Status    consensus.Status
		Roles     []byte          `json:",omitempty"`
		Body      json.RawMessage `json:",omitempty"` // from Host.Answer
		Address   string          `json:",omitempty"` // of the member that was greeted
		Peers     []string        `json:",omitempty"` // where it believes the others to be
		Load      *int            `json:",omitempty"` // its session count, if it accepts balanced sessions
	}
)

const (
	doAdmit     = "admit"
	doRemove    = "remove"
	doDrain     = "drain"
	doUndrain   = "undrain"
	doReaddress = "readdress"
	doHandOver  = "hand over"
	doGreet     = "greet"           // any member answers it
	doLoad      = "report its load" // any member answers it
	doReport    = "report"
	doRoles     = "tell its roles"

	doRotate      = "rotate certificates"
	doRotateIfDue = "rotate certificates after a removal"
)

var errNoLeader = errors.New("the cluster has no leader that this node can reach")

// askEvery is the pause between two searches for the leader.
const askEvery = 50 * time.Millisecond

// ask sends a request to the leader. If no leader is known, it tries all members.
func (m *Member) ask(ctx context.Context, q request) (reply, error) {
	patient, cancel := context.WithTimeout(ctx, m.Patience())
	defer cancel()
	for {
		s := m.group.Status()
		for _, to := range s.Roster.Members {
			if s.Leader != 0 && to.ID != s.Leader {
				continue
			}
			switch r, err := m.askOne(patient, to, q); {
			case err != nil, r.NotLeader:
			case r.Refusal != "":
				return r, errors.New(r.Refusal)
			default:
				return r, nil
			}
		}
		if clock.Sleep(patient, m.Clock, askEvery) != nil {
			if ctx.Err() != nil {
				return reply{}, ctx.Err()
			}
			return reply{}, errNoLeader
		}
	}
}

func (m *Member) askOne(ctx context.Context, to consensus.Member, q request) (r reply, err error) {
	if to.ID == m.self {
		return m.do(ctx, q), nil
	}
	c, err := m.dialAt(ctx, to, link.Call)
	if err != nil {
		return r, err
	}
	return exchange(ctx, c, q)
}

// AskLeader has the leader's Host answer a question. body and answer travel as JSON; answer may be nil.
func (m *Member) AskLeader(ctx context.Context, question string, body, answer any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	r, err := m.ask(ctx, request{Do: question, Body: text})
	if err != nil || answer == nil {
		return err
	}
	return json.Unmarshal(r.Body, answer)
}

// AskAll has the Host of every member answer a question. It fails unless all do so in time.
func (m *Member) AskAll(ctx context.Context, question string, body any) ([]json.RawMessage, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, m.Patience())
	defer cancel()
	var answers []json.RawMessage
	for _, to := range m.group.Status().Roster.Members {
		r, err := m.askOne(ctx, to, request{Do: question, Body: text, Anyone: true})
		if err != nil || r.NotLeader || r.Refusal != "" {
			return nil, fmt.Errorf("node %d does not answer, or runs an older version", to.ID)
		}
		answers = append(answers, r.Body)
	}
	return answers, nil
}

func (m *Member) askHost(ctx context.Context, q request) ([]byte, error) {
	if !q.Anyone && m.State() != Leading && !m.Host.IsStandby() {
		return nil, consensus.ErrNotLeader
	}
	answer, err := m.Host.Answer(ctx, q.Do, q.Body)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// exchange sends a request, reads the reply and closes the link.
func exchange(ctx context.Context, c *link.Conn, q request) (r reply, err error) {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := link.Send(c, q); err != nil {
		return r, err
	}
	return r, link.Receive(c, &r)
}

// answer answers another member's request.
func (m *Member) answer(c *link.Conn) {
	ctx, cancel := context.WithTimeout(m.life, m.Patience())
	defer cancel()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	var q request
	if link.Receive(c, &q) == nil {
		q.rejoining = c.Peer == anonymous
		_ = link.Send(c, m.do(ctx, q)) // on failure the caller retries
	}
}

func (m *Member) do(ctx context.Context, q request) (r reply) {
	if q.Do == doGreet {
		m.found(q.ID, q.Address)
		return reply{Address: m.ownAddress(), Peers: m.peerAddresses()}
	}
	if q.Do == doLoad {
		return reply{Load: m.load(ctx)}
	}
	var err error
	if r.Status = m.group.Status(); r.Status.Leader != m.self && !q.Anyone {
		return reply{NotLeader: true}
	}
	switch q.Do {
	case doAdmit:
		r.ID, r.Roster, err = m.group.Admit(ctx, q.Address)
	case doRemove:
		if q.rejoining {
			err = m.removeRejoining(ctx, q.ID)
		} else {
			err = m.group.Remove(ctx, q.ID)
		}
	case doRotate, doRotateIfDue:
		err = m.rotate(ctx, q.Do == doRotate)
	case doDrain, doUndrain:
		err = m.group.Drain(ctx, q.ID, q.Do == doDrain)
	case doReaddress:
		err = m.group.Readdress(ctx, q.ID, q.Address)
	case doHandOver:
		if q.ID != m.self {
			err = m.group.HandOver(ctx, q.ID)
		}
	case doReport:
	case doRoles:
		if r.Roles = m.Host.Roles(); m.State() != Leading {
			err = consensus.ErrNotLeader
		}
	default:
		r.Body, err = m.askHost(ctx, q)
	}
	if r.NotLeader = errors.Is(err, consensus.ErrNotLeader) || errors.Is(err, consensus.ErrDeposed) || ctx.Err() != nil && err != nil; err != nil {
		r.Refusal = err.Error()
	}
	return r
}

// SameRoles reports whether this node would admit the same clients as the leader, even if it lags in everything else.
func (m *Member) SameRoles(ctx context.Context) bool {
	r, err := m.ask(ctx, request{Do: doRoles})
	return err == nil && r.Roles != nil && bytes.Equal(r.Roles, m.Host.Roles())
}

// Named finds a member by its number or its address.
func (m *Member) Named(name string) (consensus.ID, error) {
	members := m.group.Status().Roster.Members
	i := slices.IndexFunc(members, func(x consensus.Member) bool {
		return name == x.Address || name == strconv.FormatUint(uint64(x.ID), 10)
	})
	if i < 0 {
		return 0, pgerr.Newf(pgerr.UndefinedObject, "node \"%s\" does not exist", name).WithHint("datapunk.nodes has their numbers and addresses.")
	}
	return members[i].ID, nil
}

// order sends a request to the leader on behalf of a user.
func (m *Member) order(ctx context.Context, do string, id consensus.ID) error {
	_, err := m.ask(ctx, request{Do: do, ID: id})
	if err == nil || ctx.Err() != nil {
		return err
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "%v", err)
}

func (m *Member) orderOn(ctx context.Context, do, name string) error {
	id, err := m.Named(name)
	if err != nil {
		return err
	}
	return m.order(ctx, do, id)
}

// Remove removes a node from the cluster permanently.
func (m *Member) Remove(ctx context.Context, name string) error {
	return m.orderOn(ctx, doRemove, name)
}

// Drain makes a node give up leading and voting, as far as others can take over. Undrain reverts that.
func (m *Member) Drain(ctx context.Context, name string) error { return m.orderOn(ctx, doDrain, name) }

// Undrain lets a node lead and vote again.
func (m *Member) Undrain(ctx context.Context, name string) error {
	return m.orderOn(ctx, doUndrain, name)
}

// Promote makes this node the leader. With wait it returns when sessions can write here.
func (m *Member) Promote(ctx context.Context, wait bool) error {
	if err := m.order(ctx, doHandOver, m.self); err != nil {
		return err
	}
	for wait && m.State() != Leading {
		if err := clock.Sleep(ctx, m.Clock, askEvery/5); err != nil {
			return err
		}
	}
	return nil
}
