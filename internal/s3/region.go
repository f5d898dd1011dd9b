package s3

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Amazon is the URL that stands for all regions of Amazon's own service.
const Amazon = "https://s3.amazonaws.com"

const defaultRegion = "us-east-1"

// ForBucket returns the endpoint with the address style that its provider prefers, and with the region that its URL names.
func (e Endpoint) ForBucket(bucket string) (*Endpoint, error) {
	u, err := ParseEndpoint(e.URL)
	if err != nil {
		return nil, err
	}
	e.VirtualHost, e.Region = s3utils.IsVirtualHostSupported(*u, bucket), cmp.Or(e.Region, s3utils.GetRegionFromURL(*u))
	if e.Region != "" && u.Host == strings.TrimPrefix(Amazon, "https://") {
		if e.URL = u.Scheme + "://s3.dualstack." + e.Region + ".amazonaws.com"; strings.HasPrefix(e.Region, "cn-") {
			e.URL += ".cn"
		}
	}
	return &e, nil
}

// FindRegion asks where a bucket is. A refusal often names the region too.
func FindRegion(get Getter) (region string, err error) {
	err = get(url.Values{"location": {""}}, DecodeInto(&region))
	if e, ok := errors.AsType[*Error](err); ok && e.Code != "NoSuchBucket" && (!e.Transient() || e.Status == http.StatusNotImplemented) {
		region, err = e.Region, nil
	}
	if region = strings.TrimSpace(region); region == "EU" {
		region = "eu-west-1"
	}
	return cmp.Or(region, defaultRegion), err
}
