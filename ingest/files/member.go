package files

import (
	"fmt"
	"sync"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// member is one of the files of a table. It is opened when it is needed.
type member struct {
	t           *table
	name        string
	partition   map[string]string // the key=value folders in name
	compression string
	rowsRead    int64 // with Request.Reject

	mu     sync.Mutex
	opened format.Table
	places map[string]int // of the table's columns among those of opened
}

// file returns a File that serves only to name the member in errors.
func (m *member) file() *format.File { return &format.File{Name: Redacted(m.name)} }

func (m *member) columnError(column int, err error) error {
	return m.file().Wrap(fmt.Errorf("column \"%s\": %w", m.t.columns[column].Name, err))
}

// recoverError turns a panic of a reader into an error. Readers change nothing outside themselves, so the session can go on.
func (m *member) recoverError(err *error) {
	if fault := recover(); fault != nil {
		*err = m.file().Errorf(pgerr.InternalError, "the reader failed: %v", fault)
	}
}

func (m *member) open(r format.Request) (_ format.Table, err error) {
	if err := r.Interrupt(); err != nil {
		return nil, err
	}
	f, err := m.t.store.Open(m.name)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			f.Close()
		}
	}()
	defer m.recoverError(&err)
	m.compression, m.rowsRead = f.Compression(), 0
	return m.t.format.Open(f, &r)
}

// table opens the file for the table's columns, unless it is open.
func (m *member) table() (format.Table, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.opened != nil {
		return m.opened, nil
	}
	r := m.t.request
	r.Columns, r.Partial = m.t.storedColumns(), r.ByName
	opened, err := m.open(r)
	if r.Found && len(m.t.members) > 1 && pgerr.Is(err, pgerr.UndefinedColumn) {
		return nil, pgerr.Of(err).WithHint("The first file has it. With union_by_name => true the table has the columns of all files.")
	}
	if err != nil {
		return nil, err
	}
	m.opened, m.places = opened, map[string]int{}
	for i, c := range opened.Columns() {
		m.places[c.Name] = i
	}
	return opened, nil
}

func (m *member) close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.opened == nil {
		return nil
	}
	err := m.opened.Close()
	m.opened, m.places = nil, nil
	return err
}

// pathValue returns the value of a column that comes from the file's path, or nil for any other column.
func (m *member) pathValue(column int) (*vector.Vector, error) {
	key, ok := m.t.fromPath[column]
	if !ok {
		return nil, nil
	}
	c, text := m.t.columns[column], Redacted(m.name)
	v := vector.New(c.Type, 1)
	if key != wholePath {
		if text = m.partition[key]; nullPartition(text) || text == "" && c.Type.Category != 'S' {
			v.SetNull(0)
			return v, nil
		}
		text = unescape(text)
	}
	if err := pgformat.ParseText(m.t.request.Values, c.Type, c.Mod, text, v, 0); err != nil {
		return nil, m.columnError(column, err)
	}
	return v, nil
}
