package mongo_fdw

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"

	"datapunk/feature/internal/connector"
)

// clusterTime is a time of the oplog, which all events of a transaction share. As a position it includes those events. Unlike a resume
// token, it stays valid when the set of watched collections changes.
type clusterTime uint64

func timeOf(seconds, increment uint32) clusterTime {
	return clusterTime(seconds)<<32 | clusterTime(increment)
}

func (t clusterTime) timestamp() *bson.Timestamp {
	return &bson.Timestamp{T: uint32(t >> 32), I: uint32(t)}
}

func (t clusterTime) String() string { return fmt.Sprintf("%d:%d", uint32(t>>32), uint32(t)) }

// tokenTime returns the time with which the _data of a resume token begins.
func tokenTime(token string) (_ clusterTime, ok bool) {
	const timestampTag, digits = "82", 16
	rest, tagged := strings.CutPrefix(token, timestampTag)
	if !tagged || len(rest) < digits {
		return 0, false
	}
	n, err := strconv.ParseUint(rest[:digits], 16, 64)
	return clusterTime(n), err == nil && n > 0
}

// parsePosition also reads what earlier versions stored: a resume token, followed by any undeclared fields as a JSON array. The token
// may lie within a transaction, which is therefore repeated.
func parsePosition(position string) (_ clusterTime, undeclared []string, _ error) {
	var seconds, increment uint32
	if _, err := fmt.Sscanf(position+"\n", "%d:%d\n", &seconds, &increment); err == nil {
		return timeOf(seconds, increment), nil, nil
	}
	token, list, _ := strings.Cut(position, " ")
	at, ok := tokenTime(token)
	if !ok || json.Unmarshal([]byte(cmp.Or(list, "[]")), &undeclared) != nil {
		return 0, nil, connector.BadPosition(position, "a cluster time as SECONDS:INCREMENT, or the _data of a resume token")
	}
	return at - 1, undeclared, nil
}
