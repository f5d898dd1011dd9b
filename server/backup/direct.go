package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
)

// The groups' leaders write the chunks of rowsFile themselves, if they all reach the target.

const (
	writeRows shard.Export[rowsOrder, rowsPage] = "backup.rows"

	pageChunks  = 16
	pageTimeout = 5 * time.Minute
)

type rowsOrder struct {
	Target string
	// Probe is a random chunk. A node that lacks it, or would name it otherwise, has another directory at that path or another key.
	Probe  string
	Reread bool // see copying.reread
}

type rowsPage struct {
	File  File
	Added int64
}

// rows adds rowsFile.
func (c *copying) rows(ctx context.Context, placed *placement.Map) error {
	w := c.newFile(ctx, rowsFile)
	pages, err := c.writeInGroups(ctx, placed)
	if err != nil { // if the cause is not particular to a node, this fails too
		c.manifest.Relayed = err
		return w.finish(c.log.DB().ExportRows(ctx, placed, w.addRow))
	}
	for _, page := range pages {
		w.file.Size, w.file.Chunks = w.file.Size+page.File.Size, append(w.file.Chunks, page.File.Chunks...)
		c.manifest.Added += page.Added
	}
	return w.finish(nil)
}

func (c *copying) writeInGroups(ctx context.Context, placed *placement.Map) ([]rowsPage, error) {
	probe := make([]byte, 32)
	if _, err := io.ReadFull(c.Entropy, probe); err != nil {
		return nil, err
	}
	order := rowsOrder{Target: c.target.Name, Probe: c.digest(probe), Reread: c.reread != nil}
	if _, err := c.target.write(ctx, chunksFolder+"/"+order.Probe, probe); err != nil {
		return nil, err
	}
	pages, err := writeRows.Run(ctx, c.log.DB(), placed, order)
	_ = c.target.remove(ctx, chunksFolder+"/"+order.Probe) // otherwise it expires like any unused chunk
	return pages, err
}

// writePage handles writeRows.
func (k *Keeper) writePage(ctx context.Context, order rowsOrder, rows shard.Rows) (page rowsPage, _ error) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	t, err := k.Open(order.Target)
	if err != nil {
		return page, err
	}
	_, digest := t.digester()
	if probe, err := t.read(ctx, chunksFolder+"/"+order.Probe); isDamage(err) || err == nil && digest(probe) != order.Probe {
		return page, errors.New("the nodes do not share the target or its key")
	} else if err != nil {
		return page, err
	}
	w := fileWriter{add: func(f *File, data []byte) error {
		chunk := digest(data)
		f.Size, f.Chunks = f.Size+int64(len(data)), append(f.Chunks, chunk)
		added, err := t.writeMissing(ctx, chunksFolder+"/"+chunk, data, order.Reread)
		page.Added += added
		return err
	}}
	err = rows(func(key, value []byte) error {
		if len(w.file.Chunks) >= pageChunks && w.beginsChunk(key, value) {
			return shard.ErrPageFull
		}
		return w.addRow(key, value)
	})
	err = cmp.Or(err, w.endRows())
	page.File = w.file
	return page, err
}

// writeMissing is write, unless the object is there and, with reread, intact.
func (t *Target) writeMissing(ctx context.Context, name string, data []byte, reread bool) (int64, error) {
	err := t.find(ctx, name)
	if err == nil && reread {
		_, err = t.read(ctx, name)
	}
	if err == nil {
		return 0, nil
	}
	return t.write(ctx, name, data)
}
