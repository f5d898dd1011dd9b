package realtime

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// A role may read from a private topic if it could select a row of realtime.messages that has the topic, and write if it can insert one.

type rights struct{ read, write bool }

// access is what a channel may do.
type access struct{ broadcast, presence rights }

var publicAccess = access{rights{true, true}, rights{true, true}}

func errDenied(action, topic string) error {
	return pgerr.Newf(pgerr.InsufficientPrivilege, "Unauthorized: no permission to %s the private topic %q", action, topic[len(topicPrefix):])
}

// concealed logs the error of a policy, which may quote a row that the client must not see, and returns one that has only its code.
func concealed(r *api.Request, err error) error {
	if err == nil {
		return nil
	}
	r.Host.Logf("realtime: could not apply the policies of realtime.messages for role %q: %q", r.Identity.Role.Name, pgerr.Message(err))
	e := api.ErrorOf(err, r.Identity)
	return api.Errorf(e.Status, e.Code, "the policies of realtime.messages could not be applied (SQLSTATE %s); see the server log", e.Code)
}

// onTopic describes a transaction in which realtime.topic() returns a topic.
func onTopic(topic string, readOnly bool) api.TxOptions {
	return api.TxOptions{ReadOnly: readOnly, Settings: map[string]string{"realtime.topic": topic[len(topicPrefix):]}}
}

// authorize fails if the client may read nothing of the channel's topic.
func (c *channel) authorize(r *api.Request) (may access, err error) {
	if !c.config.Private {
		return publicAccess, nil
	} else if messagesTable(r.Catalog) == nil {
		return may, errNoMessages
	}
	err = c.socket.query(r, onTopic(c.topic, false), func(s ext.Session, snapshot catalog.Snapshot) (err error) {
		if may.broadcast, err = rightsTo(s, snapshot, c.topic, "broadcast"); err == nil {
			may.presence, err = rightsTo(s, snapshot, c.topic, "presence")
		}
		return err
	})
	if err == nil && !may.broadcast.read && !may.presence.read {
		return may, errDenied("read from", c.topic)
	}
	return may, concealed(r, err)
}

// authorizeSender fails unless the client of an HTTP request may broadcast to all private topics of its messages.
func (h *hub) authorizeSender(r *api.Request, messages []addressed) error {
	allowed := map[string]bool{}
	for _, m := range messages {
		switch {
		case !m.private || allowed[m.Topic]:
			continue
		case messagesTable(r.Catalog) == nil:
			return errNoMessages
		case len(allowed) == maxChannels:
			return pgerr.Newf(pgerr.InvalidParameterValue, "a request can broadcast to at most %d private topics", maxChannels)
		}
		_, err := h.queries.run(r.HTTP.Context(), false, func(ctx context.Context) error {
			return transact(ctx, r, onTopic(m.Topic, false), func(s ext.Session, _ catalog.Snapshot) (err error) {
				allowed[m.Topic], err = mayInsert(s, m.Topic, "broadcast")
				return err
			})
		})
		if err != nil {
			return concealed(r, err)
		} else if !allowed[m.Topic] {
			return errDenied("broadcast to", m.Topic)
		}
	}
	return nil
}

func rightsTo(s ext.Session, snapshot catalog.Snapshot, topic, kind string) (may rights, err error) {
	table := messagesTable(snapshot)
	if table == nil {
		return may, errNoMessages
	}
	probe, err := probeRow(s, snapshot, table, topic, kind)
	if err != nil {
		return may, err
	}
	if may.read, err = permitted(s, ext.Query{SQL: "SELECT topic FROM probe", Input: probe}); err == nil {
		may.write, err = mayInsert(s, topic, kind)
	}
	return may, err
}

// mayInsert relies on the rollback of the transaction.
func mayInsert(s ext.Session, topic, kind string) (bool, error) {
	return permitted(s, ext.Query{SQL: "INSERT INTO realtime.messages (topic, extension, private) VALUES ($1, $2, true)", Args: []any{topic[len(topicPrefix):], kind}})
}

// permitted reports whether a statement may run, and has a row.
func permitted(s ext.Session, q ext.Query) (bool, error) {
	var rows int64
	err := s.Try(func() (err error) {
		rows, err = s.Run(q)
		return err
	})
	if pgerr.Is(err, pgerr.InsufficientPrivilege) || pgerr.Is(err, pgerr.ReadOnlySqlTransaction) {
		return false, nil
	}
	return rows > 0 && err == nil, err
}

// probeRow returns a message that is not stored, but has the table's policies.
func probeRow(s ext.Session, snapshot catalog.Snapshot, table *desc.Relation, topic, kind string) (*ext.Input, error) {
	now := s.Host().Now()
	known := map[string]any{"topic": topic[len(topicPrefix):], "extension": kind, "private": true, "inserted_at": now, "updated_at": now}
	probe := &ext.Input{Name: "probe", Table: table.OID}
	var values []*vector.Vector
	for _, c := range table.Columns {
		if c.Dropped {
			continue
		}
		value := vector.New(snapshot.Type(c.Type), 1)
		if err := ext.SetValue(s.Env().Format, value, 0, known[c.Name]); err != nil {
			return nil, err
		}
		probe.Columns, values = append(probe.Columns, types.Field{Name: c.Name, Type: value.Type, Mod: c.Mod}), append(values, value)
	}
	probe.Scan = func() function.Rows {
		return ext.Rows(1, func(_ int, out []*vector.Vector, row int) {
			for i, value := range values {
				out[i].Set(row, value, 0)
			}
		})
	}
	return probe, nil
}
