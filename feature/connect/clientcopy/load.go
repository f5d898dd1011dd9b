package clientcopy

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sort"
	"strconv"
	"sync"

	"datapunk/executor/utility"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/ingest/format/tolerate"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// One COPY takes about this much, since the origins of its rows are kept until the server has said which it rejects.
const chunkRows, chunkBytes = 1 << 18, 16 << 20

const errorTable = "pg_temp.datapunk_import_errors"

var copyText = utility.CopyFormat{Delimiter: '\t'}

// loader sends the rows by a series of COPY statements.
type loader struct {
	*Import
	scanner      *files.Scanner
	sent         []sentBatch // in the current COPY
	done         bool
	skipped      map[string]int64 // lines, by the reason
	buffer, text []byte
	standard     [64]byte
}

type sentBatch struct {
	before int // lines of the COPY
	rows   []int32
	origin func(int) format.Origin
}

func (x *Import) load() error {
	l := &loader{Import: x, scanner: files.Scan(x.source), skipped: map[string]int64{}}
	defer l.scanner.Close()
	for x.loading = true; !l.done; {
		if err := l.copyChunk(); err != nil {
			return err
		}
		if err := cmp.Or(l.fetchRejected(), x.flushRejected()); err != nil {
			return err
		}
	}
	for _, why := range slices.Sorted(maps.Keys(l.skipped)) {
		x.notef("skipped %s %s", Counted(l.skipped[why], "line"), why)
	}
	if x.Loaded == 0 && x.Rejected > 0 {
		return errors.New("all lines were rejected")
	}
	return x.balance()
}

// balance checks that every record is accounted for. Only the table's own code may drop a row without rejecting it.
func (x *Import) balance() error {
	if x.Filtered = x.Read - x.Loaded - x.Rejected - x.Skipped; x.Filtered == 0 {
		return nil
	}
	filters, err := x.query(`SELECT 1 FROM pg_class c WHERE (oid = $1::regclass OR oid IN (SELECT relid FROM pg_partition_tree($1::regclass)))
		AND (relkind = 'f' OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND tgconstraint = 0))`, x.Table)
	if err == nil && (filters == nil || x.Filtered < 0) {
		err = fmt.Errorf("the counts do not add up: read %d, loaded %d, rejected %d, skipped %d", x.Read, x.Loaded, x.Rejected, x.Skipped)
	}
	return err
}

func (l *loader) copyChunk() error {
	in, out := io.Pipe()
	var writer sync.WaitGroup
	var own error
	writer.Go(func() {
		own = pgerr.Guard(func() error { return l.writeChunk(out) })
		out.CloseWithError(own)
	})
	tag, err := l.conn.CopyFrom(l.ctx, in, "COPY "+l.Table+" "+l.columnList(false)+" FROM STDIN (error_table '"+errorTable+"', log_verbosity silent)")
	in.Close()
	if writer.Wait(); own != nil && own != io.ErrClosedPipe {
		return own
	}
	l.Loaded += tag.RowsAffected()
	return cmp.Or(l.interrupt(), err)
}

func (l *loader) writeChunk(out io.Writer) error {
	l.sent = nil
	for lines, size := 0, 0; lines < chunkRows && size < chunkBytes; size += len(l.buffer) {
		b, err := l.scanner.Batch(vector.Size)
		if l.done = b == nil; l.done {
			return err
		}
		sent := sentBatch{before: lines, origin: l.scanner.Origins()}
		l.enterFile(sent.origin)
		l.buffer = l.buffer[:0]
		for row := range b.N {
			if why := l.notData(b, row, sent.origin); why != "" {
				l.skipped[why]++
				l.Skipped++
				continue
			}
			end := len(l.buffer)
			if column, err := l.appendRow(b, row); err == nil {
				sent.rows = append(sent.rows, int32(row))
			} else if !tolerate.Skippable(err) {
				return err
			} else {
				l.buffer, l.pending = l.buffer[:end], append(l.pending, format.Rejected{Origin: sent.origin(row), Column: column, Err: pgerr.Of(err)})
			}
		}
		if _, err := out.Write(l.buffer); err != nil {
			return err
		}
		if len(l.pending) >= maxPending {
			if err := l.flushRejected(); err != nil {
				return err
			}
		}
		l.sent, lines, l.Read = append(l.sent, sent), lines+len(sent.rows), l.Read+int64(b.N)
		l.Reporter.Progress("loading ", l.Read, l.total)
	}
	return nil
}

// value returns the text to send, which is valid until the next call.
func (l *loader) value(column int, b *vector.Batch, row int) (text []byte, null bool, err error) {
	c := l.columns[column]
	v := b.Cols[c.index]
	if text, spelled := l.spelledText(c, v, row); spelled {
		text, err = l.file.Standard(column, text, l.standard[:0])
		return text, text == nil, err
	}
	switch null = v.Null(row); {
	case null:
	case c.class != spelling.None: // a JSON number
		text = c.class.Whole(v.Bytes(row))
	case v.Type == types.Text:
		if text = v.Bytes(row); l.unescape {
			text = []byte(l.unescaped(string(text)))
		}
		null = len(text) == 0 && l.tabular() && !c.hasEmpty
	case v.Type == types.JSONB && c.nested != nil:
		text = []byte(format.Literal(c.nested, v.Bytes(row)))
	default:
		if l.text, err = pgformat.Text(l.text[:0], nil, v, row); err != nil {
			return nil, false, err
		}
		if text = l.text; v.Type.IsArray() && c.nested != nil && c.nested.IsArray() {
			replaceDelimiter(text, c.nested.Elem.Delim)
		}
	}
	return text, null, nil
}

// appendRow returns the name of the column that fails.
func (l *loader) appendRow(b *vector.Batch, row int) (string, error) {
	for i, c := range l.columns {
		text, null, err := l.value(i, b, row)
		if err != nil {
			return c.name, err
		}
		if i > 0 {
			l.buffer = append(l.buffer, '\t')
		}
		if l.buffer = copyText.AppendField(l.buffer, text, i, false); null {
			l.buffer = append(l.buffer, `\N`...)
		}
	}
	l.buffer = append(l.buffer, '\n')
	return "", nil
}

// fetchRejected traces the lines that the server has rejected to the files.
func (l *loader) fetchRejected() error {
	rows, err := l.query("DELETE FROM " + errorTable + " WHERE sqlstate <> '01000' RETURNING line_no, col, sqlstate, msg, detail")
	for _, r := range rows {
		bad := format.Rejected{Column: r[1], Err: &pgerr.Error{Code: pgerr.Code(r[2]), Message: r[3], Detail: r[4]}}
		line, _ := strconv.Atoi(r[0])
		if i := sort.Search(len(l.sent), func(i int) bool { return l.sent[i].before >= line }) - 1; i >= 0 {
			bad.Origin = l.sent[i].origin(int(l.sent[i].rows[line-l.sent[i].before-1]))
		}
		l.pending = append(l.pending, bad)
	}
	return err
}
