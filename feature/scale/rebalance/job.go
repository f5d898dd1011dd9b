package rebalance

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// Options narrow a plan.
type Options struct {
	// Colocation, unless it is 0, is the only one whose shards move.
	Colocation uint32
	// Threshold, unless it is nil, is by what fraction a group may differ from the average.
	Threshold *float64

	automatic bool
}

// Status describes a job. ID is 0 if the meta leader has run none.
type Status struct {
	ID                int64
	State             string // running, finished, cancelled or failed
	Started, Finished time.Time
	Done, Planned     int // steps
	Action, Error     string
}

type job struct {
	Status // under Rebalancer.mu
	cancel func()
	ended  chan struct{}
	err    error
}

// Plan returns the steps that a job would take now.
func Plan(s ext.Session, o Options) ([]Step, error) { return askLeader(s, readPlan, o) }

func (r *Rebalancer) groupSteps(ctx context.Context) (steps []Step, err error) {
	if r.db.Placement().Empty() {
		return nil, nil
	}
	planned, err := r.db.Node().Groups.Plan(ctx)
	for _, step := range planned {
		steps = append(steps, Step{GroupStep: step})
	}
	return steps, err
}

// shardSteps plans for the data groups that exist after some steps.
func (r *Rebalancer) shardSteps(ctx context.Context, o Options, after []Step) ([]Step, error) {
	existing, err := r.db.Node().Groups.List(ctx)
	var groups []kv.GroupID
	for _, g := range existing {
		groups = append(groups, g.ID)
	}
	for _, step := range after {
		groups = append(groups, step.Group)
	}
	slices.Sort(groups)
	if groups = slices.DeleteFunc(slices.Compact(groups), func(g kv.GroupID) bool { return g == kv.MetaGroup }); err != nil || len(groups) == 0 {
		return nil, err
	}
	if wanted, _ := strconv.Atoi(r.host.Setting("datapunk.raft_groups")); wanted > 0 { // as Groups.Ensure does
		groups = groups[:min(wanted, len(groups))]
	}
	var layouts []layout
	m := r.db.Placement()
	for _, c := range slices.DeleteFunc(m.Colocations(), pinned) {
		bytes, err := r.bucketBytes(ctx, m.Rules(c.ID), !o.automatic)
		if err != nil {
			return nil, err
		}
		layouts = append(layouts, layout{c, bytes, r.load.Load().rates[c.ID]})
	}
	steps := planShards(layouts, groups, *cmp.Or(o.Threshold, new(defaultThreshold)))
	return slices.DeleteFunc(steps, func(s Step) bool { return o.Colocation != 0 && s.Colocation != o.Colocation }), nil
}

func (r *Rebalancer) plan(ctx context.Context, o Options) ([]Step, error) {
	steps, err := r.groupSteps(ctx)
	if err != nil {
		return nil, err
	}
	more, err := r.shardSteps(ctx, o, steps)
	return append(steps, more...), err
}

// nextSteps returns the changes of groups, or if there are none those of shards.
func (r *Rebalancer) nextSteps(ctx context.Context, o Options) ([]Step, error) {
	if steps, err := r.groupSteps(ctx); err != nil || steps != nil {
		return steps, err
	}
	return r.shardSteps(ctx, o, nil)
}

// Start begins a job and returns its ID, or 0 if there is nothing to do.
func (r *Rebalancer) Start(ctx context.Context, o Options) (int64, error) {
	if steps, err := r.nextSteps(ctx, o); err != nil || len(steps) == 0 {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.life == nil || r.life.Err() != nil {
		return 0, pgerr.New(pgerr.CannotConnectNow, "the rebalancer is not running on this node")
	}
	j := &job{Status: Status{ID: 1, State: "running", Started: r.host.Now()}, ended: make(chan struct{})}
	if last := r.job; last != nil && last.State == "running" {
		return 0, pgerr.Newf(pgerr.ObjectInUse, "a rebalance is already running as job %d", last.ID)
	} else if last != nil {
		j.ID = last.ID + 1
	}
	life, cancel := context.WithCancel(r.life)
	r.job, j.cancel = j, cancel
	r.work.Go(func() {
		defer cancel()
		r.finish(life, j, pgerr.Guard(func() error { return r.exclusively(life, func() error { return r.run(life, j, o) }) }))
	})
	return j.ID, nil
}

// maxRounds limits how often a job plans again for the groups, which may change meanwhile.
const maxRounds = 16

func (r *Rebalancer) run(ctx context.Context, j *job, o Options) error {
	for range maxRounds {
		steps, err := r.nextSteps(ctx, o)
		if err != nil {
			return err
		}
		for i, step := range steps {
			if o.automatic && r.host.Setting(modeSetting) != "auto" {
				j.cancel()
				return ctx.Err()
			}
			r.locked(func() { j.Action, j.Planned = step.Action, j.Done+len(steps)-i })
			if err := r.apply(ctx, step); err != nil && (step.Colocation == 0 || r.db.Placement().Colocation(step.Colocation) != nil) {
				return err
			}
			r.locked(func() { j.Done++ })
		}
		if len(steps) == 0 || steps[0].Colocation != 0 {
			return nil
		}
	}
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the replicas and leaders of the groups keep changing")
}

func (r *Rebalancer) locked(fn func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fn()
}

func (r *Rebalancer) finish(ctx context.Context, j *job, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer close(j.ended)
	switch j.Finished, j.Action = r.host.Now(), ""; {
	case err == nil:
		j.State = "finished"
	case ctx.Err() != nil:
		j.State, j.err = "cancelled", pgerr.Newf(pgerr.QueryCanceled, "rebalance job %d was cancelled", j.ID)
	default:
		j.State, j.Error, j.err = "failed", err.Error(), err
		r.failures.Add(1)
	}
}

func (r *Rebalancer) runAutomatically(ctx context.Context) error {
	if r.host.Setting(modeSetting) != "auto" || r.status().State == "running" {
		return nil
	}
	if id, err := r.Start(ctx, Options{automatic: true}); id == 0 {
		return err
	}
	return r.Wait(ctx)
}

func (r *Rebalancer) latest() *job {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.job
}

func (r *Rebalancer) status() (s Status) {
	if j := r.latest(); j != nil {
		r.locked(func() { s = j.Status })
	}
	return s
}

// Wait waits for the latest job, and returns its error.
func (r *Rebalancer) Wait(ctx context.Context) error {
	j := r.latest()
	if j == nil {
		return nil
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-j.ended:
	}
	if j.err == nil {
		return nil
	}
	return new(*pgerr.Of(j.err)) // each session adds its own context
}

// Stop cancels the running job and waits for it. Its finished steps stay.
func (r *Rebalancer) Stop(ctx context.Context) {
	if j := r.latest(); j != nil {
		j.cancel()
		_ = r.Wait(ctx)
	}
}
