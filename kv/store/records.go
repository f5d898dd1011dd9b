package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
)

// The WAL and the MANIFEST share LevelDB's log format: a record is split into chunks, none of which crosses a 32 KB block.
//
//	checksum (4) · length (2) · type (1) · WAL number (4, types 5 to 12) · synced offset (8, types 9 to 12) · payload
//
// Pebble's reader takes most invalid chunks for the end of the log, so the store reads both files itself first.
const (
	logBlockBytes = 32 << 10
	plainHeader   = 7
	walHeader     = 11
	syncedHeader  = 19
	lastChunkType = 12
	trailerType   = 5
	sectorBytes   = 512
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// maskedCRC is the checksum of Pebble's chunks and blocks.
func maskedCRC(b []byte) uint32 {
	c := crc32.Checksum(b, castagnoli)
	return (c>>15 | c<<17) + 0xa282ead8
}

type chunk struct {
	payload     []byte
	size        int   // with the header
	first, last bool  // of its record
	synced      int64 // at least so much of the file was durable when the chunk was written
}

// recordFile is a WAL or a MANIFEST.
type recordFile struct {
	r    io.ReaderAt
	size int64
	wal  uint64 // the WAL's number; 0 for a MANIFEST
}

// chunkAt decodes the chunk at the start of b, the rest of a block, and reports whether it is valid.
func (f recordFile) chunkAt(b []byte) (chunk, bool) {
	if len(b) < plainHeader || b[6] == 0 || b[6] > lastChunkType {
		return chunk{}, false
	}
	header, position := [...]int{plainHeader, walHeader, syncedHeader}[(b[6]-1)/4], (b[6]-1)%4
	size := header + int(binary.LittleEndian.Uint16(b[4:]))
	switch {
	case size > len(b), (header == plainHeader) != (f.wal == 0),
		f.wal != 0 && binary.LittleEndian.Uint32(b[plainHeader:]) != uint32(f.wal),
		binary.LittleEndian.Uint32(b) != maskedCRC(b[6:size]):
		return chunk{}, false
	}
	c := chunk{payload: b[header:size], size: size, first: position <= 1, last: position == 0 || position == 3}
	if header == syncedHeader {
		c.synced = int64(binary.LittleEndian.Uint64(b[walHeader:]))
	}
	return c, true
}

// trailerAt reports whether b begins with the mark that closes a WAL: an empty chunk with the next WAL number.
func (f recordFile) trailerAt(b []byte) bool {
	return f.wal != 0 && len(b) >= walHeader && allZero(b[:6]) && b[6] == trailerType &&
		binary.LittleEndian.Uint32(b[plainHeader:]) == uint32(f.wal)+1
}

// paddingAt reports whether b, which begins at offset at of its block, is too short for a chunk.
func (f recordFile) paddingAt(b []byte, at int) bool {
	left := logBlockBytes - at
	return left < plainHeader || f.wal != 0 && left < syncedHeader && allZero(b)
}

func allZero(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

// block reads the block at offset start into buf.
func (f recordFile) block(buf []byte, start int64) ([]byte, error) {
	n, err := f.r.ReadAt(buf[:min(logBlockBytes, f.size-start)], start)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return buf[:n], err
}

// logEnd says how far a record file is valid.
type logEnd struct {
	records int64 // the end of the last complete record
	chunks  int64 // the end of the last valid chunk, padding or trailer
	clean   bool  // the last record is followed by the end of the file or by a trailer
}

// scan reads up to the first invalid chunk. It passes each complete record to visit, unless that is nil.
func (f recordFile) scan(visit func(record []byte)) (logEnd, error) {
	var end logEnd
	var record []byte
	buf, inRecord := make([]byte, logBlockBytes), false
	for start := int64(0); start < f.size; start += logBlockBytes {
		block, err := f.block(buf, start)
		if err != nil {
			return end, err
		}
		for at := 0; at < len(block) && !f.paddingAt(block[at:], at); {
			if !inRecord && f.trailerAt(block[at:]) {
				return logEnd{end.records, end.chunks + walHeader, true}, nil
			}
			c, ok := f.chunkAt(block[at:])
			if !ok || c.first == inRecord {
				return end, nil
			}
			at += c.size
			end.chunks, inRecord = start+int64(at), !c.last
			if c.last {
				end.records = end.chunks
			}
			if visit != nil {
				if record = append(record, c.payload...); c.last {
					visit(record)
					record = record[:0]
				}
			}
		}
		end.chunks = start + int64(len(block))
	}
	end.clean = !inRecord && end.chunks == f.size
	return end, nil
}
