package volume

import (
	"bytes"
	"fmt"

	"datapunk/ext"
	"datapunk/feature/app/volume/nbd"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

const blockSize = nbd.BlockSize

var zeroBlock [blockSize]byte

// read keeps V1: later versions overwrite earlier ones.
func (v *volume) read(p []byte, offset int64) error {
	clear(p)
	return v.run(ext.Query{Args: []any{offset / blockSize, (offset + int64(len(p)) - 1) / blockSize, v.generation},
		SQL: fmt.Sprintf("SELECT block::int8, data::bytea FROM %s WHERE block BETWEEN $1 AND $2 AND generation <= $3 ORDER BY block, generation", v.table),
		Each: func(r ext.Row) error {
			data, present := r[1].([]byte)
			if !present {
				data = zeroBlock[:]
			} else if len(data) != blockSize {
				return pgerr.Newf(pgerr.DataCorrupted, "block %d of volume %s has %d bytes", r[0], v.table, len(data))
			}
			at := r.Int(0)*blockSize - offset
			copy(p[max(at, 0):], data[max(-at, 0):])
			return nil
		}})
}

func (v *volume) write(p []byte, offset int64) error {
	if head := offset % blockSize; head != 0 || len(p)%blockSize != 0 {
		whole := make([]byte, (head+int64(len(p))+blockSize-1)/blockSize*blockSize)
		if err := v.read(whole, offset-head); err != nil {
			return err
		}
		copy(whole[head:], p)
		p = whole
	}
	first, count := offset/blockSize, int64(len(p)/blockSize)
	if err := v.discard(first, first+count); err != nil {
		return err
	}
	var stored []int64
	for i := range count {
		if !bytes.Equal(p[i*blockSize:][:blockSize], zeroBlock[:]) {
			stored = append(stored, i)
		}
	}
	blocks := &ext.Input{Name: "blocks", Columns: []types.Field{{Name: "block", Type: types.Int8, Mod: -1}, {Name: "data", Type: types.Builtin(types.OIDBytea), Mod: -1}},
		Scan: func() function.Rows {
			return ext.Rows(len(stored), func(k int, out []*vector.Vector, i int) {
				vector.Of[int64](out[0])[i] = first + stored[k]
				out[1].SetBytes(i, p[stored[k]*blockSize:][:blockSize])
			})
		}}
	return v.run(ext.Query{Input: blocks, Args: []any{v.generation},
		SQL: "INSERT INTO " + v.table + " SELECT block, $1, data FROM blocks ON CONFLICT (block, generation) DO UPDATE SET data = excluded.data"})
}

// discard zeroes the blocks from first up to end. It removes the versions that no snapshot has, and hides the others.
func (v *volume) discard(first, end int64) error {
	rows, err := v.s.System("SELECT max(generation) FROM datapunk_volume.snapshots WHERE volume = $1::oid::regclass", v.oid)
	if err != nil {
		return err
	}
	frozen := rows[0].Int(0)
	if err := v.exec("DELETE FROM %[1]s WHERE block >= $1 AND block < $2 AND generation > $3", first, end, frozen); err != nil || frozen == 0 {
		return err
	}
	return v.exec("INSERT INTO %[1]s SELECT DISTINCT block, $3 FROM %[1]s WHERE block >= $1 AND block < $2", first, end, v.generation)
}

func (v *volume) zero(offset, length int64) error {
	head := min(length, -offset&(blockSize-1))
	tail, end := (length-head)%blockSize, offset+length
	for _, partial := range [][2]int64{{offset, head}, {end - tail, tail}} {
		if partial[1] == 0 {
			continue
		}
		if err := v.write(zeroBlock[:partial[1]], partial[0]); err != nil {
			return err
		}
	}
	return v.discard((offset+head)/blockSize, end/blockSize)
}
