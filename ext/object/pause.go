package object

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// storesPauses reports whether this package pauses a kind's objects, because their feature has no means of its own.
func storesPauses(k ext.ObjectKind) bool { return k.Work != nil && k.Work.Switch == nil }

// pausesTable has a row for each paused object.
func (k *Kind) pausesTable() ext.ObjectTable {
	return k.supportTable("pauses", max(ext.StatusState, k.Root.Class))
}

// pauses returns nil if the kind has no such table, or not yet.
func (k *Kind) pauses() *table { return k.table(k.pausesTable().Name) }

// pausedJobs returns the IDs of the jobs whose objects are in the table of pauses.
func (k *Kind) pausedJobs(s ext.Session) (map[int64]bool, error) {
	if k.pauses() == nil {
		return nil, nil
	}
	rows, err := s.System(safesql.Format("SELECT r.%s::bigint FROM %s p JOIN %s r ON r.%s = p.object",
		safesql.Ident(k.Work.Job), k.pauses().sqlName(), k.root().sqlName(), safesql.Ident(k.root().key()[0])).String())
	ids := map[int64]bool{}
	for _, r := range rows {
		ids[r.Int(0)] = true
	}
	return ids, err
}

func (o *Object) jobKey() ext.JobKey {
	id, _ := strconv.ParseInt(o.Row[o.Kind.Work.Job], 10, 64)
	c := o.Kind.catalog
	return ext.JobKey{Database: uint32(c.Database()), Extension: uint32(named(c, desc.ClassExtension, o.Kind.Extension).OID), ID: id}
}

func (o *Object) jobID() any {
	if o.Kind.Work == nil || o.Kind.Work.Job == "" {
		return nil
	}
	return o.jobKey().ID
}

// setPaused is datapunk.pause_object and datapunk.resume_object.
func setPaused(s ext.Session, args ext.Row, pause bool) error {
	switch _, k := declaration(args.Text(0)); {
	case k != nil && k.Work == nil:
		return pgerr.Newf(pgerr.WrongObjectType, "%s has no background work that could be paused", indefinite(k.Name))
	case k != nil && k.Query != "":
		r, err := findQueried(s, k, args.Text(1))
		if err != nil {
			return err
		}
		return k.Work.Switch(s, r, pause)
	}
	_, err := Operation(args.Text(0), func(s ext.Session, _ ext.Row) (any, error) {
		o, err := findOwned(s, args)
		if err != nil {
			return nil, err
		} else if s.OnCommit(s.Host().Jobs().Reload); o.Kind.Work.Switch != nil {
			return nil, o.Kind.Work.Switch(s, o.Row, pause)
		}
		return nil, o.storePause(s, pause)
	})(s, args[1:])
	return err
}

func (o *Object) storePause(s ext.Session, pause bool) error {
	k := o.Kind
	if k.pauses() == nil {
		return pgerr.Newf(pgerr.FeatureNotSupported, "%s cannot be paused until all nodes are upgraded", indefinite(k.Name))
	}
	r := row{k.pauses(), ext.Record{"object": o.Row[k.root().key()[0]]}}
	if !pause {
		return r.delete(s)
	}
	jobs, key := s.Host().Jobs(), o.jobKey()
	s.OnCommit(func() { jobs.Cancel(key) })
	st := statement{s: s, t: r.table}
	_, err := st.run(safesql.Format("INSERT INTO %s VALUES (%s) ON CONFLICT DO NOTHING", r.sqlName(), st.value(r.values, "object")))
	return err
}

// HoldPaused marks the jobs of an extension whose objects are paused. The runner learns of a pause only some time after its commit,
// so the other jobs check again when they start. An extension has at most one kind whose pauses this package stores.
func HoldPaused(ctx context.Context, h ext.Host, database, extension string, jobs []ext.Job) error {
	kinds := ext.Find(extension).Kinds
	i := slices.IndexFunc(kinds, storesPauses)
	if i < 0 || len(jobs) == 0 {
		return nil
	}
	read := func(ctx context.Context) (paused map[int64]bool, err error) {
		err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: extension}, func(s ext.Session) error {
			c, err := s.Catalog()
			if err != nil {
				return err
			}
			if k := resolveKind(c, extension, &kinds[i]); k != nil {
				paused, err = k.pausedJobs(s)
			}
			return err
		})
		return paused, err
	}
	paused, err := read(ctx)
	reason := "the " + kinds[i].Name + " is paused"
	for j, job := range jobs {
		if paused[job.ID] {
			jobs[j].Paused, jobs[j].Stalled = reason, false
		}
		jobs[j].Run = func(ctx context.Context, run ext.JobRun) (string, error) {
			if paused, err := read(ctx); err != nil {
				return "", err
			} else if paused[job.ID] {
				return "skipped: " + reason, nil
			}
			return job.Run(ctx, run)
		}
	}
	return err
}

// ByName returns an ext.ObjectWork.Switch for a feature whose functions take the object's name.
func ByName(pause, resume func(ext.Session, ext.Row) (any, error)) func(ext.Session, ext.Record, bool) error {
	return func(s ext.Session, r ext.Record, paused bool) error {
		run := resume
		if paused {
			run = pause
		}
		_, err := run(s, ext.Row{r["name"]})
		return err
	}
}

// ColumnSwitch describes jobs that run while a Boolean column of their table is true.
func ColumnSwitch(table, id, enabled string) *ext.ObjectWork {
	update := safesql.Format("UPDATE %s SET %s = $2 WHERE %s = $1::bigint", safesql.Qualified(strings.SplitN(table, ".", 2)...), safesql.Ident(enabled), safesql.Ident(id))
	return &ext.ObjectWork{Job: id, State: StateIf(Paused, func(r ext.Record) bool { return r[enabled] == "f" }),
		Switch: func(s ext.Session, r ext.Record, pause bool) error {
			_, err := s.System(update.String(), r[id], !pause)
			return err
		}}
}
