package kafka_fdw

import (
	"slices"
	"strings"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

func (w wrapper) Stream(env *function.Env, request fdw.StreamRequest) (fdw.Stream, error) {
	return w.StreamTables(env, request, []*fdw.Table{request.Table}, nil)
}

func (wrapper) DropStream(*function.Env, fdw.StreamRequest) error { return nil }

// StreamTables implements connector.MultiStreamer.
func (wrapper) StreamTables(env *function.Env, request fdw.StreamRequest, tables []*fdw.Table, dependencies []connector.Dependency) (_ fdw.Stream, err error) {
	m := &merged{dependencies: slices.DeleteFunc(slices.Clone(dependencies), func(d connector.Dependency) bool {
		return connector.Text(tables[d.Parent].Options, "on_cascade") == "continue"
	})}
	if m.Client, err = NewClient(env, request.Table.Server, request.User); err != nil {
		return nil, err
	}
	for i := 0; err == nil && i < len(tables); i++ {
		var r *reader
		if r, err = newReader(env, tables[i], request.User, m.Client); err == nil {
			err = m.addTable(r, tables[i], i)
		}
	}
	if err == nil && request.Position != "" && !m.seek(request.Position, connector.Text(request.Table.Options, "topic")) {
		err = connector.BadPosition(request.Position, "a list of PARTITION:OFFSET such as 0:120,1:98, or for several topics a=0:120,1:98;b=0:7")
	}
	switch {
	case err != nil:
		m.Close()
		return nil, err
	case len(m.feeds) == 1 && m.feeds[0].envelope == nil: // nothing needs an order
		return connector.Prefetch(m.feeds[0].stream), nil
	}
	return connector.Prefetch(m), nil
}

func (m *merged) addFeed(r *reader) *feed {
	f := &feed{stream: &stream{reader: r, resume: map[int32]int64{}}, caughtUp: m.Remote.Host.Now()}
	m.feeds = append(m.feeds, f)
	return f
}

func (m *merged) find(topic string) int {
	return slices.IndexFunc(m.feeds, func(f *feed) bool { return f.name == topic })
}

func (m *merged) addTable(r *reader, t *fdw.Table, index int) error {
	boundaries := connector.Text(t.Options, "transaction_topic")
	if index == 0 && boundaries != "" {
		f := m.addFeed(&reader{topic: topic{Client: m.Client, name: boundaries, committed: r.committed}})
		m.transactions = &transactions{topic: f, values: deserializer{registry: r.registry}}
	}
	if m.transactions == nil && boundaries != "" || m.transactions != nil && m.transactions.topic.name != boundaries {
		return connector.Invalid("the tables of a pipeline must agree in option \"transaction_topic\", but \"%s\" differs", t.Name)
	} else if m.find(r.name) >= 0 {
		return connector.Invalid("a pipeline cannot read topic \"%s\" twice", r.name)
	}
	m.acceptsIncomplete = m.acceptsIncomplete || connector.Text(t.Options, "on_incomplete") == "continue"
	r.rejectsTombstones = !slices.ContainsFunc(t.Columns, func(c fdw.Column) bool {
		return slices.Contains([]string{"key", "value"}, connector.Text(c.Options, "metadata"))
	})
	if m.addFeed(r).table = (&record.Table{Index: index}); r.envelope != nil {
		r.envelope.table.Index = index
	}
	if m.tables = append(m.tables, m.feeds[len(m.feeds)-1]); m.transactions != nil {
		m.transactions.tables = m.tables
	}
	return nil
}

// seek reads [TOPIC=]OFFSETS[@ID[#EPOCHS][/STATE]];..., and reports whether it is valid.
func (m *merged) seek(position, defaultTopic string) bool {
	for item := range strings.SplitSeq(position, ";") {
		name, rest, named := strings.Cut(item, "=")
		if !named {
			name, rest = defaultTopic, item
		}
		offsets, state, _ := strings.Cut(rest, "/")
		i := m.find(strings.TrimSpace(name))
		if i < 0 && strings.Contains(offsets, "@") { // its table was removed
			continue
		}
		if i < 0 || !m.feeds[i].parse(offsets) || state != "" && m.feeds[i].restore(state) != nil {
			return false
		}
		if t := m.transactions; t != nil && m.feeds[i].history.change.position.compare(t.highest) > 0 {
			t.highest = m.feeds[i].history.change.position
		}
	}
	return true
}
