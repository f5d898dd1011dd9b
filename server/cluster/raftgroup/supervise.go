package raftgroup

import (
	"context"
	"slices"
	"sync"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/rpc"
	"datapunk/internal/clock"
	"datapunk/internal/retry"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup/layout"
)

// Times, in election timeouts.
const (
	roundElections = 2 // between two surveys
	// steadyElections is for how long a node has to answer before it is given leaders, so that an unstable one gets none.
	steadyElections     = 10
	maxBackoffElections = 64 // after failed repairs of a group
)

// supervise stops this node's failed replicas, and repairs all groups whenever the node leads the meta group.
func (g *Manager) supervise() {
	m := g.member.Load()
	for clock.Sleep(g.life, m.Clock, m.Election) == nil {
		if g.reap(); m.State() == member.Leading || g.host.RelaysShards() {
			_ = g.asLeader(g.life, func(ctx context.Context, db *shard.DB) error { // it ends with the leader term
				v := &supervisor{mover: mover{Manager: g, db: db, patience: m.Patience()}, node: m,
					slots: make(chan struct{}, maxConcurrent)}
				v.run(ctx)
				return nil
			})
		}
	}
}

// supervisor repairs groups during one leader term of the meta leader.
type supervisor struct {
	mover
	node     *member.Member
	backoffs sync.Map // kv.GroupID → backoff
	slots    chan struct{}
	repairs  sync.WaitGroup
}

type backoff struct {
	failures int
	until    time.Time
}

// task is a part of a group's repair.
type task func(context.Context) error

func (v *supervisor) run(ctx context.Context) {
	defer v.repairs.Wait()
	watching, stop := context.WithCancel(ctx)
	defer stop()
	v.repairs.Go(func() { v.watchHeartbeats(watching) })
	for logged := ""; clock.Sleep(ctx, v.node.Clock, roundElections*v.node.Election) == nil && v.manages(v.db); {
		v.reap()
		if err := v.round(ctx); err != nil && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			v.node.Log("could not check the Raft groups: %v", err)
		}
	}
}

// watchHeartbeats marks the nodes that fall silent as unsteady. A survey outwaits an outage that is long enough for an election.
func (v *supervisor) watchHeartbeats(ctx context.Context) {
	for clock.Sleep(ctx, v.node.Clock, v.node.Election/4) == nil {
		for id, p := range v.node.RaftStatus().Peers {
			if p.Silent > v.node.Election/2 && !p.Filling { // a new node is silent until it has started
				v.unsteady.Store(uint64(id), v.node.Clock.Now())
			}
		}
	}
}

func (v *supervisor) round(ctx context.Context) error {
	if d, err := v.ownDirectory(ctx, v.db); err != nil || len(d) == 0 {
		return err
	}
	s, err := v.survey(ctx, v.db)
	if err != nil {
		return err
	}
	var locked []kv.GroupID
	for id := range v.tasks(s) {
		if !v.node.Clock.Now().Before(v.backoff(id).until) && v.lock(id).tryLock() {
			locked = append(locked, id)
		}
	}
	if len(locked) > 0 {
		var tasks map[kv.GroupID][]task
		if again, err := v.survey(ctx, v.db); err == nil { // the first may have seen a move halfway
			tasks = v.tasks(again)
		}
		for _, id := range locked {
			v.repairs.Go(func() { v.repair(ctx, id, tasks[id]) })
		}
	}
	return v.sweep(ctx, v.db, s)
}

func (v *supervisor) backoff(id kv.GroupID) backoff {
	found, _ := v.backoffs.Load(id)
	b, _ := found.(backoff)
	return b
}

// repair runs a group's tasks and releases its lock.
func (v *supervisor) repair(ctx context.Context, id kv.GroupID, tasks []task) {
	defer v.lock(id).unlock()
	v.slots <- struct{}{}
	defer func() { <-v.slots }()
	for _, do := range tasks {
		if err := do(ctx); ctx.Err() != nil {
			return
		} else if err != nil {
			failures := v.backoff(id).failures
			pause := retry.Policy{First: 2 * v.node.Election, Max: maxBackoffElections * v.node.Election}.Delay(failures)
			v.backoffs.Store(id, backoff{failures + 1, v.node.Clock.Now().Add(pause)})
			v.node.Log("group %d: a repair failed, and is tried again in %v: %v", id, pause, err)
			return
		}
	}
	v.backoffs.Delete(id)
}

// tasks returns what each group needs. One whose roster is not in order gets no steps before it is.
func (v *supervisor) tasks(s *survey) map[kv.GroupID][]task {
	tasks, c, now := map[kv.GroupID][]task{}, v.model(s), v.node.Clock.Now()
	for _, n := range c.Nodes {
		if s.reports[n.ID] == nil {
			v.unsteady.Store(n.ID, now)
		}
	}
	steps, _ := c.Repair()
	if len(steps) == 0 && len(v.slots) == 0 { // the survey does not show a move that is under way
		steps = c.EvenLeaders()
	}
	for _, step := range steps {
		if last, found := v.unsteady.Load(step.To); step.Action != layout.MoveLeader || !found || now.Sub(last.(time.Time)) > steadyElections*v.node.Election {
			tasks[step.Group] = append(tasks[step.Group], func(ctx context.Context) error {
				v.node.Log("group %d: %s", step.Group, step)
				return v.apply(ctx, step)
			})
		}
	}
	for _, x := range s.groups {
		if first := v.reconcile(s, x); first != nil {
			tasks[x.ID] = first
		} else if x.leader != 0 && !slices.Equal(x.Nodes, x.voters()) {
			tasks[x.ID] = slices.Insert(tasks[x.ID], 0, func(ctx context.Context) error {
				return v.saveRecords(ctx, v.db, record{ID: x.ID, Ready: true, Nodes: x.voters()})
			})
		}
	}
	return tasks
}

// reconcile returns the tasks that make a group's roster and the replicas on the nodes agree.
func (v *supervisor) reconcile(s *survey, x *groupState) (tasks []task) {
	if x.leader == 0 {
		return nil
	}
	ask := func(m shard.GroupMethod[change, rpc.None], node uint64, id consensus.ID) {
		tasks = append(tasks, func(ctx context.Context) error {
			return v.request(ctx, m, change{Group: x.ID, Node: node, Replica: id})
		})
	}
	roster := x.Raft.Roster
	for _, m := range roster.Members {
		node := member.NodeOf(m)
		if !m.Voter || s.reports[node] != nil && !x.runs(m) { // left by an interrupted move, or without usable files
			ask(removeMember, node, m.ID)
		} else if !s.meta.Roster.Knows(consensus.ID(node)) {
			for other, r := range x.replicas {
				if r.Raft.Self == m.ID && memberOn(roster, other).ID == 0 { // its node has rejoined under a new ID
					ask(readdressMember, other, m.ID)
				}
			}
		}
	}
	for node, r := range x.replicas {
		if !roster.Knows(r.Raft.Self) && memberOn(roster, node).ID == 0 {
			tasks = append(tasks, func(ctx context.Context) error {
				return v.assign(ctx, pruneReplica, node, assignment{Group: x.ID, Roster: roster})
			})
		}
	}
	return tasks
}
