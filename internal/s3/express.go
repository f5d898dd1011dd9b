package s3

import (
	"encoding/xml"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// renewalMargin is how long before its end a session is replaced.
const renewalMargin = 30 * time.Second

// session has the temporary keys for a directory bucket of S3 Express.
type session struct {
	XMLName    xml.Name  `xml:"CreateSessionResult"`
	AccessKey  string    `xml:"Credentials>AccessKeyId"`
	SecretKey  string    `xml:"Credentials>SecretAccessKey"`
	Token      string    `xml:"Credentials>SessionToken"`
	Expiration time.Time `xml:"Credentials>Expiration"`
}

// zoneOf returns the availability zone in the name of a directory bucket, or "" for another bucket.
func zoneOf(bucket string) string {
	if !s3utils.IsS3ExpressBucket(bucket) {
		return ""
	}
	parts := strings.Split(bucket, "--")
	return parts[len(parts)-2]
}

// NeedsSession reports whether WithSession has to be called before the next request.
func (e *Endpoint) NeedsSession(now time.Time) bool {
	return e.service == expressService && now.Add(renewalMargin).After(e.session.Expiration)
}

// WithSession returns the endpoint with a new session. through returns the Getter of an endpoint.
func (e Endpoint) WithSession(through func(*Endpoint) Getter) (*Endpoint, error) {
	e.session = session{}
	return &e, through(new(e))(url.Values{"session": {""}}, DecodeInto(&e.session))
}
