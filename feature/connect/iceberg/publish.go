package iceberg

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const defaultSnapshots, maxSnapshots = 5, 1000

// publication is a row of datapunk_iceberg.tables.
type publication struct {
	id, keep      int64
	source, owner types.OID
	location      string
	schedule      time.Duration
	// restored is set in a copy of the database that wrote the files. It has no history, so it never deletes those.
	restored bool
	metadata tableMetadata
	state    state
}

// state is what a publication remembers besides Iceberg's metadata. It is stored as JSON.
type state struct {
	MetadataFile string             `json:"metadata_file"`
	Fields       map[int]field      `json:"fields"` // by column number
	Files        map[int64][]string `json:"files"`  // by snapshot
	// Erased is set by datapunk.erase_subject. The catalog refuses the table until a refresh, which then keeps no earlier snapshot.
	Erased bool `json:"erased,omitempty"`
}

// list returns the publications that meet a constant condition.
func list(s ext.Session, condition string, args ...any) (found []*publication, err error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	rows, err := s.System("SELECT id, keep, source::oid, owner::oid, location, schedule, installation, metadata, state FROM datapunk_iceberg.tables WHERE "+condition, args...)
	for _, r := range rows {
		p := new(publication)
		var installation, metadata, state string
		if err := r.Scan(&p.id, &p.keep, &p.source, &p.owner, &p.location, &p.schedule, &installation, &metadata, &state); err != nil {
			return nil, err
		}
		if p.restored = installation != here; metadata != "" && !p.restored {
			if err := cmp.Or(json.Unmarshal([]byte(metadata), &p.metadata), json.Unmarshal([]byte(state), &p.state)); err != nil {
				return nil, pgerr.Newf(pgerr.DataCorrupted, "invalid metadata of an Iceberg table: %v", err)
			}
		}
		found = append(found, p)
	}
	return found, err
}

func invalid(message string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
}

// ownedTable finds a table that the current role owns.
func ownedTable(s ext.Session, regclass string) (*desc.Relation, error) {
	table, snapshot, err := ext.Relation(s, regclass)
	switch {
	case err != nil:
		return nil, err
	case table.Kind != desc.Table && table.Kind != desc.MatView || table.Persistence == desc.Temp || table.OID < desc.FirstUser:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a user table or materialized view", table.Name)
	case !privilege.Inherits(snapshot, s.User().OID, table.Owner):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of table %s", table.Name)
	}
	return table, nil
}

// locked finds and locks the publication of a table that the current role owns.
func locked(s ext.Session, regclass string) (*publication, error) {
	table, err := ownedTable(s, regclass)
	if err != nil {
		return nil, err
	}
	found, err := list(s, "source = $1::oid FOR UPDATE", table.OID)
	if found == nil {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "table \"%s\" is not published", table.Name))
	}
	return found[0], nil
}

func publish(s ext.Session, args ext.Row) (any, error) {
	table, err := ownedTable(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	location, err := parseLocation(args.Text(1))
	if err != nil {
		return nil, err
	}
	keep := cmp.Or[any](args[3], int64(defaultSnapshots)).(int64)
	if schedule, scheduled := args[2].(time.Duration); scheduled && schedule < time.Second || keep < 1 || keep > maxSnapshots {
		return nil, invalid("schedule must be at least 1 second, and keep_snapshots between 1 and %d", maxSnapshots)
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	if args[2] != nil && !snapshot.Role(s.User().OID).Login {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "the owner of a schedule must be able to log in")
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	if _, err := s.System(`INSERT INTO datapunk_iceberg.tables (source, owner, location, schedule, keep, installation) VALUES ($1, $2, $3, $4::interval, $5, '')
		ON CONFLICT (source) DO UPDATE SET owner = excluded.owner, schedule = excluded.schedule, keep = excluded.keep`,
		table.OID, s.User().OID, location, args[2], keep); err != nil {
		return nil, err
	}
	p, err := locked(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if p.location != location {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "table \"%s\" is already published elsewhere", table.Name).WithHint("Call datapunk.unpublish_iceberg first.")
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return p.refresh(s)
}

func refresh(s ext.Session, args ext.Row) (any, error) {
	p, err := locked(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if p.restored || p.state.Erased {
		s.OnCommit(s.Host().Jobs().Reload)
	}
	return p.refresh(s)
}

// refresh writes a snapshot as the publication's owner, and returns its id.
func (p *publication) refresh(s ext.Session) (int64, error) {
	if s.Setting("transaction_read_only") == "on" {
		return 0, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot write a snapshot in a read-only transaction")
	}
	if err := p.checkOriginal(s); err != nil {
		return 0, err
	}
	if err := s.As(p.owner, func() error { return p.writeSnapshot(s) }); err != nil {
		return 0, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return 0, err
	}
	_, err = s.System("UPDATE datapunk_iceberg.tables SET metadata = $2::json, state = $3::json, installation = $4 WHERE id = $1",
		p.id, string(marshal(p.metadata)), string(marshal(p.state)), here)
	return p.metadata.CurrentSnapshotID, err
}

// checkOriginal keeps a restored backup from changing files that the original node may still use.
func (p *publication) checkOriginal(s ext.Session) error {
	restored, err := engine.SessionOf(s).OnRestoredCopy(p.source)
	if restored && len(p.state.Files) > 0 {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "a restored copy cannot change the files of a published table").
			WithHint("CALL datapunk.activate() if it replaces the original. Otherwise unpublish the table with keep_files.")
	}
	return err
}

func unpublish(s ext.Session, args ext.Row) (any, error) {
	p, err := locked(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if !args.Bool(1) && !p.restored {
		if err := p.checkOriginal(s); err != nil {
			return nil, err
		}
		if err := s.As(p.owner, func() error { return p.expire(s, 0) }); err != nil {
			return nil, err
		}
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return s.System("DELETE FROM datapunk_iceberg.tables WHERE id = $1", p.id)
}

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: "iceberg launcher"}, func(s ext.Session) error {
		scheduled, err := list(s, "schedule IS NOT NULL OR state->>'erased' IS NOT NULL")
		for _, p := range scheduled {
			owner, exists := s.Env().Names.RoleName(p.owner)
			name := "iceberg " + p.location
			job := ext.Job{ID: p.id, Name: name, Owner: owner, Schedule: ext.Every(p.schedule), Overlap: ext.OverlapSkip, MaxRunning: 2, Retries: 2,
				Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
					return runRefresh(ctx, h, ext.Login{Database: database, Role: owner, Application: "iceberg refresh"}, p.source)
				}}
			if p.restored || !exists {
				job.Stalled, job.Paused = true, "the table is part of a copy of its database, or has lost its owner"
			}
			if p.schedule != 0 {
				jobs = append(jobs, job)
			}
			if p.state.Erased {
				job.ID, job.Name, job.Schedule, job.Start = -p.id, name+" after an erasure", ext.Every(time.Minute), h.Now()
				jobs = append(jobs, job)
			}
		}
		return err
	})
	return jobs, err
}

func runRefresh(ctx context.Context, h ext.Host, login ext.Login, source types.OID) (message string, err error) {
	err = ext.WithWorker(ctx, h, login, func(s ext.Session) error {
		id, err := refresh(s, ext.Row{fmt.Sprint(uint32(source))})
		message = fmt.Sprint("snapshot ", id)
		return err
	})
	return message, err
}
