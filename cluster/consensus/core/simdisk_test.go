package core

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"

	"datapunk/cluster/consensus/logfile"
)

// simDisk is a directory in memory that knows what was synced.
type simDisk struct {
	random         *rand.Rand
	names, durable map[string]*simFile
	moves          []func(map[string]*simFile) // of names, since the last sync
	full           bool
	fuse           int // above 0: the machine dies at so many operations from now
	dead           bool
}

type simFile struct {
	disk          *simDisk
	data, durable []byte
	from, to      int // what differs between them
}

var errDead = errors.New("the machine is down")

func newSimDisk(random *rand.Rand) *simDisk {
	return &simDisk{random: random, names: map[string]*simFile{}, durable: map[string]*simFile{}}
}

func (d *simDisk) dies() bool {
	if d.fuse > 0 {
		d.fuse--
		d.dead = d.fuse == 0
	}
	return d.dead
}

// losePower keeps any part of what was not synced.
func (d *simDisk) losePower() {
	const sector = 32
	for _, move := range d.moves {
		if d.random.IntN(2) == 0 {
			move(d.durable)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.durable)) {
		f, kept := d.durable[name], d.random.IntN(5)
		for at := f.from; at < f.to; at += sector {
			if end := min(at+sector, f.to); d.random.IntN(4) < kept {
				f.durable = put(f.durable, f.data[at:end], at)
			}
		}
		f.data, f.from, f.to = bytes.Clone(f.durable), 0, 0
	}
	d.names, d.moves = maps.Clone(d.durable), nil
}

func put(data, b []byte, at int) []byte {
	data = append(data, make([]byte, max(0, at+len(b)-len(data)))...)
	copy(data[at:], b)
	return data
}

func (d *simDisk) move(fn func(map[string]*simFile)) error {
	if d.dies() {
		return errDead
	}
	fn(d.names)
	d.moves = append(d.moves, fn)
	return nil
}

func (d *simDisk) Path(name string) string { return name }
func (d *simDisk) List() ([]string, error) { return slices.Sorted(maps.Keys(d.names)), nil }

func (d *simDisk) Open(name string, create bool) (logfile.File, error) {
	if !create {
		if f := d.names[name]; f != nil {
			return f, nil
		}
		return nil, fs.ErrNotExist
	}
	if d.full {
		return nil, syscall.ENOSPC
	}
	f := &simFile{disk: d}
	return f, d.move(func(names map[string]*simFile) { names[name] = f })
}

func (d *simDisk) Rename(from, to string) error {
	f := d.names[from]
	return d.move(func(names map[string]*simFile) { delete(names, from); names[to] = f })
}

func (d *simDisk) Remove(name string) error {
	return d.move(func(names map[string]*simFile) { delete(names, name) })
}

func (d *simDisk) Sync() error {
	if d.dies() {
		return errDead
	}
	d.durable, d.moves = maps.Clone(d.names), nil
	return nil
}

func (f *simFile) Close() error         { return nil }
func (f *simFile) Size() (int64, error) { return int64(len(f.data)), nil }

func (f *simFile) ReadAt(b []byte, at int64) (int, error) {
	if n := copy(b, f.data[min(int(at), len(f.data)):]); n < len(b) {
		return n, io.EOF
	}
	return len(b), nil
}

func (f *simFile) WriteAt(b []byte, at int64) (n int, err error) {
	if f.disk.dies() {
		return 0, errDead
	}
	if f.disk.full {
		b, err = b[:f.disk.random.IntN(len(b))], syscall.ENOSPC
	}
	if f.data = put(f.data, b, int(at)); f.from == f.to {
		f.from = int(at)
	}
	f.from, f.to = min(f.from, int(at)), max(f.to, int(at)+len(b))
	return len(b), err
}

func (f *simFile) Sync() error {
	if f.disk.dies() {
		return errDead
	}
	f.durable, f.from, f.to = put(f.durable, f.data[f.from:f.to], f.from), 0, 0
	return nil
}
