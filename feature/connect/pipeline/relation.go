package pipeline

import (
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
)

// sourceRelation is a source that is a relation.
type sourceRelation struct {
	name     string // qualified
	columns  []format.Column
	streamer fdw.Streamer     // of a broker
	changes  fdw.ChangeSource // of a database
	request  fdw.StreamRequest
}

// sourceRelation describes the source as it is now, and checks that the current role may read it.
func (p *pipeline) sourceRelation(s ext.Session) (*sourceRelation, error) {
	r, err := relation(s, p.source, "source")
	if err != nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	out := &sourceRelation{name: ext.QualifiedName(snapshot, r)}
	for _, c := range r.Columns {
		if !c.Dropped {
			out.columns = append(out.columns, format.Column{Name: c.Name, Type: snapshot.Type(c.Type), Mod: c.Mod})
		}
	}
	if r.Source != nil && p.Cursor == "" {
		wrapper, table, err := fdw.Open(snapshot, r)
		if err != nil {
			return nil, err
		}
		// SELECT is not enough: a stream also exposes fields that the foreign table does not declare.
		if may, _, _ := s.Env().Names.Has(s.User().OID, "server", table.Server.OID, 0, "USAGE"); !may {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for foreign server %s", table.Server.Name)
		}
		out.streamer, _ = wrapper.(fdw.Streamer)
		out.changes, _ = wrapper.(fdw.ChangeSource)
		out.request = fdw.StreamRequest{Table: table, User: p.owner, Consumer: p.Consumer, Position: p.position}
	}
	switch cursor, _ := r.Column(p.Cursor); {
	case r.Persistence == desc.Temp || r.OID == p.target:
		return nil, invalid("the source of a pipeline cannot be temporary or its own target")
	case p.Cursor != "" && cursor == 0:
		return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", p.Cursor, r.Name)
	case p.Cursor == "" && out.streamer == nil && out.changes == nil:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a stream", r.Name).WithHint("Name an ascending column as cursor_column.")
	}
	return out, needPrivilege(s, r, "SELECT")
}

func sourceRelations(s ext.Session, members []*member) (list []*sourceRelation, err error) {
	list = make([]*sourceRelation, len(members))
	for i := 0; err == nil && i < len(members); i++ {
		list[i], err = members[i].sourceRelation(s)
	}
	return list, err
}

// streamTables checks that one stream can carry some relations, and returns their foreign tables.
func streamTables(relations []*sourceRelation) (tables []*fdw.Table, _ error) {
	for _, r := range relations {
		if _, multi := r.streamer.(connector.MultiStreamer); len(relations) > 1 && r.changes == nil && !multi {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "%s is not a table of a database with a log, or of Kafka", r.name)
		} else if server := relations[0].request.Table.Server; r.request.Table.Server.OID != server.OID {
			return nil, invalid("%s is not on the pipeline's server \"%s\"", r.name, server.Name)
		}
		tables = append(tables, r.request.Table)
	}
	return tables, nil
}

// release removes what the source keeps for the pipeline.
func (r *sourceRelation) release(s ext.Session) error {
	if r.changes == nil {
		return r.streamer.DropStream(s.Env(), r.request)
	}
	return r.changes.Release(s.Env(), fdw.ChangeRequest{Tables: []fdw.ChangeTable{{Table: r.request.Table}}, User: r.request.User, Consumer: r.request.Consumer})
}

// database is a source of changes, and a request for some of its tables that has no position.
type database struct {
	fdw.ChangeSource
	request  fdw.ChangeRequest
	migrator connector.Migrator // or nil
}

// changeSource checks that tables are of one database with a log.
func changeSource(s ext.Session, members []*member) (*database, error) {
	p := members[0]
	if !p.isStream() {
		return nil, p.errNoStream()
	}
	relations, err := sourceRelations(s, members)
	if err != nil {
		return nil, err
	}
	d := &database{ChangeSource: relations[0].changes, request: fdw.ChangeRequest{User: p.owner, Consumer: p.Consumer}}
	d.migrator, _ = d.ChangeSource.(connector.Migrator)
	for i, r := range relations {
		if r.changes == nil {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "%s is not a table of a database with a log", r.name)
		}
		d.request.Tables = append(d.request.Tables, fdw.ChangeTable{Table: r.request.Table, DeclaredOnly: p.NewColumns == load.Ignore})
		if d.migrator != nil { // it stands in for a table that was dropped
			d.request.Tables[i].State = members[i].state.Source
		}
	}
	_, err = streamTables(relations)
	return d, err
}

func (p *pipeline) errNoStream() error {
	return pgerr.Newf(pgerr.WrongObjectType, "pipeline \"%s\" does not read a stream", p.name)
}
