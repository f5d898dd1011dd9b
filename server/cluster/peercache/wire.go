package peercache

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

// request travels as JSON.
type request[Q any] struct {
	Build     string
	From, Key uint64
	Lookup    Q
}

// reply travels as the CRC-32 of the rest, the holder and the value.
type reply struct {
	holder uint64 // another node that may have the value, or 0
	value  []byte // empty for a miss
}

const replyHeader = crc32.Size + 8

var errDamaged = errors.New("the reply is damaged")

func (r reply) encode() []byte {
	message := make([]byte, crc32.Size, replyHeader+len(r.value))
	message = append(binary.BigEndian.AppendUint64(message, r.holder), r.value...)
	binary.BigEndian.PutUint32(message, crc32.ChecksumIEEE(message[crc32.Size:]))
	return message
}

func decodeReply(message []byte) (reply, error) {
	if len(message) < replyHeader || binary.BigEndian.Uint32(message) != crc32.ChecksumIEEE(message[crc32.Size:]) {
		return reply{}, errDamaged
	}
	return reply{binary.BigEndian.Uint64(message[crc32.Size:]), message[replyHeader:]}, nil
}
