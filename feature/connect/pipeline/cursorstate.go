package pipeline

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

const (
	// chunkRows is about how many rows of a window are stored together.
	chunkRows = 1000
	// seenRowBytes is the stored size of a seenRow.
	seenRowBytes = 12
)

// storedWindow keeps a window in datapunk_pipeline.cursors: its bounds as chunk 0, and in the others the rows by their cursor values.
type storedWindow struct {
	window
	pipeline  int64
	bounds    *windowBounds // as stored, or nil if the table has nothing of this window
	chunks    map[int64][]*valueGroup
	lastChunk int64
}

// readWindow returns a pipeline's window. If none is stored for its position, it returns an empty one above that.
func readWindow(s ext.Session, p *pipeline, limit int, now time.Time) (*storedWindow, error) {
	w := &storedWindow{pipeline: p.id, chunks: map[int64][]*valueGroup{}, window: window{limit: limit, upsert: p.Upsert,
		groups: map[string]*valueGroup{}, late: map[uint32]string{}, changed: map[*valueGroup]bool{}}}
	if w.Position = p.position; p.position != "" {
		w.Floor, w.Below = p.position, -1
	}
	rows, err := ext.SystemIfInstalled(s, extension, "SELECT chunk, state FROM datapunk_pipeline.cursors WHERE pipeline = $1 ORDER BY chunk", p.id)
	var bounds windowBounds
	if err != nil || rows == nil || json.Unmarshal([]byte(rows[0].Text(1)), &bounds) != nil || bounds.Position != p.position {
		return w, err
	}
	w.windowBounds, w.bounds = bounds, &bounds
	for _, r := range rows[1:] {
		var chunk map[string][]byte
		if json.Unmarshal([]byte(r.Text(1)), &chunk) != nil {
			return nil, pgerr.New(pgerr.DataCorrupted, "the state of a pipeline's cursor is invalid")
		}
		w.lastChunk = r.Int(0)
		for value, data := range chunk {
			g := &valueGroup{value: value, since: now, chunk: w.lastChunk}
			for ; len(data) >= seenRowBytes; data = data[seenRowBytes:] {
				g.rows = append(g.rows, seenRow{sum: binary.BigEndian.Uint64(data), key: binary.BigEndian.Uint32(data[8:])})
			}
			w.groups[value], w.chunks[g.chunk], w.size = g, append(w.chunks[g.chunk], g), w.size+len(g.rows)
		}
	}
	return w, nil
}

// save stores the changes. If the transaction fails, the window has to be read again.
func (w *storedWindow) save(s ext.Session) error {
	if len(w.changed) == 0 && w.bounds != nil && *w.bounds == w.windowBounds {
		return nil
	}
	defer clear(w.changed)
	// Replay and drop lock the pipeline before its window, too.
	_, err := s.System("SELECT FROM datapunk_pipeline.pipelines WHERE id = $1 FOR NO KEY UPDATE", w.pipeline)
	if err == nil && w.bounds == nil {
		err = forgetWindow(s, w.pipeline)
		for _, g := range w.groups {
			w.changed[g] = true
		}
	}
	for _, number := range w.assignChunks() {
		if err == nil {
			err = w.saveChunk(s, number)
		}
	}
	if w.bounds = new(w.windowBounds); err != nil {
		return err
	}
	return w.put(s, 0, w.bounds)
}

// assignChunks puts new groups into new chunks, and returns the chunks that have changed.
func (w *storedWindow) assignChunks() []int64 {
	changed, room := map[int64]bool{}, 0
	for g := range w.changed {
		if g.chunk == 0 {
			if room <= 0 {
				w.lastChunk, room = w.lastChunk+1, chunkRows
			}
			g.chunk, room = w.lastChunk, room-len(g.rows)
			w.chunks[g.chunk] = append(w.chunks[g.chunk], g)
		}
		changed[g.chunk] = true
	}
	return slices.Sorted(maps.Keys(changed))
}

func (w *storedWindow) saveChunk(s ext.Session, number int64) error {
	groups := slices.DeleteFunc(w.chunks[number], func(g *valueGroup) bool { return len(g.rows) == 0 })
	if w.chunks[number] = groups; len(groups) == 0 {
		delete(w.chunks, number)
		_, err := s.System("DELETE FROM datapunk_pipeline.cursors WHERE pipeline = $1 AND chunk = $2", w.pipeline, number)
		return err
	}
	chunk := map[string][]byte{}
	for _, g := range groups {
		data := make([]byte, 0, len(g.rows)*seenRowBytes)
		for _, r := range g.rows {
			data = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(data, r.sum), r.key)
		}
		chunk[g.value] = data
	}
	return w.put(s, number, chunk)
}

func (w *storedWindow) put(s ext.Session, number int64, state any) error {
	text, err := json.Marshal(state)
	if err == nil {
		_, err = s.System(`INSERT INTO datapunk_pipeline.cursors VALUES ($1, $2, $3::jsonb)
			ON CONFLICT (pipeline, chunk) DO UPDATE SET state = excluded.state`, w.pipeline, number, string(text))
	}
	return err
}

// forgetWindow is part of replaying and dropping a pipeline.
func forgetWindow(s ext.Session, pipeline int64) error {
	_, err := ext.SystemIfInstalled(s, extension, "DELETE FROM datapunk_pipeline.cursors WHERE pipeline = $1", pipeline)
	return err
}
