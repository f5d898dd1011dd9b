package nbd

import (
	"cmp"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
)

const (
	serverMagic      uint64 = 0x4e42444d41474943 // NBDMAGIC
	optionMagic      uint64 = 0x49484156454f5054 // IHAVEOPT
	optionReplyMagic uint64 = 0x3e889045565a9

	fixedNewstyle, noZeroes = 1, 2
	maxOptionBytes          = 8 << 10

	optExportName, optAbort, optList, optStartTLS, optInfo, optGo uint32 = 1, 2, 3, 5, 6, 7

	repAck, repInfo uint32 = 1, 3
	repUnsupported  uint32 = 1<<31 + 1
	repPolicy       uint32 = 1<<31 + 2
	repInvalid      uint32 = 1<<31 + 3
	repTLSRequired  uint32 = 1<<31 + 5
	repUnknown      uint32 = 1<<31 + 6

	infoExport, infoBlockSize uint16 = 0, 3

	hasFlags, readOnly, sendFlush, sendFUA, sendTrim, sendWriteZeroes, canMultiConn uint16 = 1, 2, 4, 8, 32, 64, 256
)

var errProtocol = errors.New("invalid NBD message")

// negotiate sets c.device.
func (c *conn) negotiate() error {
	c.extendDeadline()
	var flags uint32
	if err := cmp.Or(c.send(serverMagic, optionMagic, uint16(fixedNewstyle|noZeroes)), c.receive(&flags)); err != nil || flags&^noZeroes != fixedNewstyle {
		return cmp.Or(err, errProtocol)
	}
	for c.noZeroes = flags&noZeroes != 0; c.device == nil; {
		var head struct {
			Magic          uint64
			Option, Length uint32
		}
		if err := c.receive(&head); err != nil || head.Magic != optionMagic || head.Length > maxOptionBytes {
			return cmp.Or(err, errProtocol)
		}
		data := make([]byte, head.Length)
		if _, err := io.ReadFull(c.Conn, data); err != nil {
			return err
		}
		if err := c.answerOption(head.Option, data); err != nil {
			return err
		}
	}
	return nil
}

func (c *conn) replyOption(option, kind uint32, data []byte) error {
	return c.send(optionReplyMagic, option, kind, uint32(len(data)), data)
}

func (c *conn) answerOption(option uint32, data []byte) error {
	switch exposed := c.RequireTLS && !c.secure; {
	case option == optAbort:
		_ = c.replyOption(option, repAck, nil) // the client need not wait for it
		return io.EOF
	case option == optStartTLS && (c.secure || len(data) > 0):
		return c.replyOption(option, repInvalid, nil)
	case option == optStartTLS && c.TLS != nil:
		err := c.replyOption(option, repAck, nil)
		c.Conn, c.secure = tls.Server(c.Conn, c.TLS), true
		return err
	case exposed && option == optExportName: // has no way to report an error
		return errors.New("the client did not start TLS")
	case exposed && option != optStartTLS:
		return c.replyOption(option, repTLSRequired, []byte("clients on other machines need TLS"))
	case option == optExportName:
		return c.openByName(string(data))
	case option == optList:
		return c.replyOption(option, repPolicy, []byte("export names are secret"))
	case option == optInfo || option == optGo:
		return c.describe(option, data)
	}
	return c.replyOption(option, repUnsupported, nil)
}

func sizeAndFlags(d Device) []byte {
	if d.ReadOnly() {
		return encode(d.Size(), hasFlags|canMultiConn|readOnly)
	}
	return encode(d.Size(), hasFlags|canMultiConn|sendFlush|sendFUA|sendTrim|sendWriteZeroes)
}

func (c *conn) openByName(name string) (err error) {
	if c.device, err = c.Open(name); err != nil {
		return err
	} else if c.noZeroes {
		return c.send(sizeAndFlags(c.device))
	}
	return c.send(sizeAndFlags(c.device), [124]byte{})
}

// describe answers NBD_OPT_INFO and NBD_OPT_GO. After a refusal it is the client that disconnects.
func (c *conn) describe(option uint32, data []byte) error {
	if len(data) < 6 || binary.BigEndian.Uint32(data) > uint32(len(data)-6) {
		return c.replyOption(option, repInvalid, nil)
	}
	d, err := c.Open(string(data[4:][:binary.BigEndian.Uint32(data)]))
	if err != nil {
		c.refusal = err
		return c.replyOption(option, repUnknown, []byte(err.Error()))
	}
	if option == optGo {
		c.device = d
	} else {
		defer d.Close()
	}
	return cmp.Or(c.replyOption(option, repInfo, encode(infoExport, sizeAndFlags(d))),
		c.replyOption(option, repInfo, encode(infoBlockSize, []uint32{1, BlockSize, maxPayload})), c.replyOption(option, repAck, nil))
}
